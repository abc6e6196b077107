// Listings with a filter, a search field and paging, as the views of counters, notes and quotas have.
import {list, listAll, session} from "./api.js";
import {$, focusRow, plural, refresh, renderRows, setOptions, setText} from "./dom.js";

const PAGE_ROWS = 50;
const TYPING_MS = 200; // pause in typing that starts a search

/** Removes the direction marks and zero-width spaces that come with a copied phone number. @param {string} text */
const visible = text => text.replace(/[\u200b\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/g, "");

/**
 * Returns the texts to search for. Phone numbers are stored without separators and often with a country code,
 * so 030 1234 is also searched as 301234. The API ignores the case of ASCII letters only.
 * @param {string} text
 */
function searchTerms(text) {
    const digits = text.replace(/\(0\)|\D/g, "").replace(/^0+/, ""), lower = text.toLowerCase();

    if (/^[\d\s+()./\u2010-\u2013-]+\*?$/.test(visible(text)) && digits.length >= 3)
        return new Set([text, text.endsWith("*") ? `${digits}*` : digits]);
    return new Set(/[^ -~]/.test(text)
        ? [text, lower, text.toUpperCase(), lower.replace(/(^|[ -])./g, start => start.toUpperCase())] : [text]);
}

/** The controls of a listing: a choice, a search field and the button Show more. Each reloads the view. */
export class SearchForm {
    /** @param {HTMLElement} section */
    constructor(section) {
        this.section = section;
        this.select = $("select", section);
        this.input = $("input[type=search]", section);
        this.more = $(".more", section);
        this.wanted = PAGE_ROWS;
        this.timer = 0;
        this.select.onchange = () => this.restart();
        this.input.oninput = () => {
            clearTimeout(this.timer);
            this.timer = setTimeout(() => this.restart(), TYPING_MS);
        };
        $("form", section).onsubmit = (/** @type {Event} */ event) => {
            event.preventDefault();
            this.restart();
        };
        this.more.onclick = () => {
            focusRow(section, this.wanted - 1);
            this.wanted += PAGE_ROWS;
            refresh();
        };
    }

    restart() {
        clearTimeout(this.timer);
        this.wanted = PAGE_ROWS;
        refresh();
    }
}

/** A listing of notes or quotas, whose choice is the name. */
export class SearchView extends SearchForm {
    /** @param {"notes" | "quotas"} route @param {(item: any) => HTMLElement} createRow */
    constructor(route, createRow) {
        super($(`#${route}-view`));
        this.route = route;
        this.createRow = createRow;
        /** @type {import("./api.js").Item[]} The first item of each name. */
        this.firsts = [];
    }

    /** Fills the name filter, and returns the names that have items. @param {AbortSignal} signal */
    async loadNames(signal) {
        this.firsts = await listAll(this.route, {distinct: true}, signal);
        const stored = this.firsts.map(item => item.name);
        const names = [...new Set([...stored, this.select.value])].filter(Boolean).sort();
        setOptions(this.select, [["", this.route === "notes" ? "All lists" : "All quotas"],
                                 ...names.map(name => [name, name])], this.select.value);
        return stored;
    }

    /** Returns more items than are wanted, if there are more. @param {string} text @param {AbortSignal} signal */
    async find(text, signal) {
        const id = (/** @type {any} */ item) => JSON.stringify([item.name, item.of, item.period]);
        // An item without a key is shown under its name, which the API does not search.
        const named = this.firsts.filter(({name, of}) => text && !of && ["", name].includes(this.select.value) &&
                                                         name.toLowerCase().includes(text.toLowerCase()));
        const found = new Map(named.map(item => [id(item), item]));

        for (const search of searchTerms(text))
            for await (const item of list(this.route, {name: this.select.value, search,
                                                       limit: Math.min(this.wanted + 1, 500)}, signal))
                if (found.set(id(item), item).size > this.wanted)
                    return [...found.values()];
        return [...found.values()];
    }

    /** @param {AbortSignal} signal */
    async load(signal) {
        const text = this.input.value.trim(), summary = $(".summary", this.section);
        const readable = session.token.read.length > 0;

        $("form", this.section).hidden = !readable;
        setText(summary, text ? "Searching…" : "Loading…");
        const items = await this.find(text, signal), count = Math.min(items.length, this.wanted);
        renderRows(this.section, items.slice(0, count), this.createRow);
        this.more.hidden = items.length === count;
        setText(summary, !readable ? `Your token may not read ${this.route}.`
            : count === 0 ? (text ? `Nothing matches “${text}”.` : `There are no ${this.route}.`)
            : (this.more.hidden ? "" : "The first ") + plural(count, this.route.slice(0, -1)));
    }
}
