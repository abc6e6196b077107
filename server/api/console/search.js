// Listings with a filter, a search field and paging, as the views of counters, notes and quotas have.
import {list, listAll, noneText, session} from "./api.js";
import {$, focusRow, plural, refresh, renderRows, setOptions, setText} from "./dom.js";

const PAGE_ROWS = 50;
const CALLER_MAX = 40; // characters
export const TYPING_MS = 200; // pause in typing that starts a search

/** Removes the direction marks and zero-width spaces that come with a copied phone number. @param {string} text */
const visible = text => text.replace(/[\u200b\u200e\u200f\u202a-\u202e\u2066-\u2069\ufeff]/g, "");

/** @param {string} text */
const digitsOf = text => text.replace(/\(0\)|\D/g, "").replace(/^0+/, "");
/** @param {string} text */
const isNumberOrPrefix = text => /^[\d\s+()./\u2010-\u2013-]+\*?$/.test(visible(text)) && digitsOf(text).length >= 3;

/** Returns the search text as a caller's number, or "" if it is none. @param {string} text */
export const callerOf = text => isNumberOrPrefix(text) && !text.includes("*") && text.length <= CALLER_MAX
    ? visible(text).replace(/[\u2010-\u2013]/g, "-").replace(/\s/g, " ").trim() : "";

/**
 * Returns the texts to search for. Phone numbers are stored without separators and often with a country code,
 * so 030 1234 is also searched as 301234. The API ignores the case of ASCII letters only.
 * @param {string} text
 */
export function searchTerms(text) {
    const digits = digitsOf(text), lower = text.toLowerCase();

    if (isNumberOrPrefix(text))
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
    /**
     * @param {"notes" | "quotas"} route @param {(item: any) => HTMLElement} createRow
     * @param {(text: string) => import("./api.js").Query[]} leadingQueries Returns the queries whose items come first.
     */
    constructor(route, createRow, leadingQueries) {
        super($(`#${route}-view`));
        this.route = route;
        this.createRow = createRow;
        this.leadingQueries = leadingQueries;
        /** @type {import("./api.js").Item[]} The first item of each name. */
        this.firsts = [];
    }

    /** Returns the names that have items. @param {AbortSignal} signal */
    async loadNames(signal) {
        this.firsts = await listAll(this.route, {distinct: true}, signal);
        return this.firsts.map(item => item.name);
    }

    /** Fills the name filter. @param {(name: string) => string} labelOf It gets "" for the choice of all names. */
    showNames(labelOf) {
        const names = [...new Set(["", ...this.firsts.map(item => item.name), this.select.value])].sort();
        setOptions(this.select, names.map(name => [name, labelOf(name)]), this.select.value);
    }

    /**
     * Returns more items than are wanted, if there are more. `caller` is the option `of` that found an item.
     * @param {string} text @param {AbortSignal} signal
     */
    async find(text, signal) {
        const id = (/** @type {any} */ item) => JSON.stringify([item.name, item.of, item.period]);
        const found = new Map();
        /** @param {import("./api.js").Query} query */
        const collect = async query => {
            if (found.size > this.wanted)
                return;
            for await (const item of list(this.route, {...query, name: this.select.value,
                                                       limit: Math.min(this.wanted + 1, 500)}, signal))
                if (!found.has(id(item)) && found.set(id(item), {...item, caller: query.of}).size > this.wanted)
                    return;
        };

        for (const query of this.leadingQueries(text))
            await collect(query);
        // An item without a key is shown under its name, which the API does not search.
        for (const item of this.firsts)
            if (text && !item.of && ["", item.name].includes(this.select.value) &&
                item.name.toLowerCase().includes(text.toLowerCase()))
                found.set(id(item), item);
        for (const search of searchTerms(text))
            await collect({search});
        return [...found.values()];
    }

    /**
     * Shows the items.
     * @param {AbortSignal} signal @param {boolean} isPoll The user has not asked for this, so no progress is shown.
     * @param {(items: any[]) => string} remarkOn Returns a sentence for the summary, or "".
     * @param {(items: any[]) => any[] | Promise<any[]>} complete Returns the rows for the items that were found.
     */
    async load(signal, isPoll, remarkOn = () => "", complete = items => items) {
        const text = this.input.value.trim(), summary = $(".summary", this.section);
        const readable = session.token.read.length > 0;

        $("form", this.section).hidden = !readable;
        if (!isPoll)
            setText(summary, text ? "Searching…" : "Loading…");
        const items = await complete(await this.find(text, signal)), count = Math.min(items.length, this.wanted);
        signal.throwIfAborted();
        renderRows(this.section, items.slice(0, count), this.createRow);
        this.more.hidden = items.length === count;
        const remark = remarkOn(items);
        const found = count === 0 ? (text ? `Nothing matches “${text}”.` : noneText(this.route))
            : (this.more.hidden ? "" : "The first ") + plural(count, this.route.slice(0, -1)) + (remark && ".");
        setText(summary, readable ? `${found} ${remark}`.trim() : `Your token may not read ${this.route}.`);
    }
}
