// The view of counters. A search such as song-* compares the counters with that prefix as the candidates of a vote.
/* global shares */
import {list, listAll, may, noneText, request, session} from "./api.js";
import {openSetCounter} from "./corrections.js";
import {download, escapeCell} from "./csv.js";
import {$, element, historyLink, notify, onClick, plural, renderRows, rowButton, setText} from "./dom.js";
import {SearchForm} from "./search.js";
import {POLL_MS} from "./status.js";
import {confirmCloseCounters, votesOf} from "./votes.js";

/** @typedef {{name: string, total: number | string}} Counter A total that a number cannot hold is a string. */

const PAGE_MAX = 1000;
const NAMES_PER_REQUEST = 100; // This keeps the URL below the 8 KiB that proxies accept.

const section = $("#counters-view");
const form = new SearchForm(section);
/** The result of the latest search, and the time at which it is repeated. */
const found = {id: "", counters: /** @type {Counter[]} */ ([]), dueMs: 0};

/** @param {Counter} a @param {Counter} b */
const byTotal = (a, b) => Number(BigInt(b.total) - BigInt(a.total)) || (a.name < b.name ? -1 : 1);
const sortsByTotal = () => form.select.value === "total";

/** @returns {{prefix?: string, search?: string}} */
function filter() {
    const text = form.input.value.trim();
    return text.endsWith("*") ? {prefix: text.slice(0, -1)} : {search: text};
}

/** Returns more counters than are wanted, if there are more. @param {AbortSignal} signal @param {() => void} onPage */
async function search(signal, onPage) {
    const query = {...filter(), sort: form.select.value, limit: Math.min(form.wanted + 1, PAGE_MAX)};
    const counters = [];

    // A sorted page has only the highest totals among the counters that it covers, so all pages are needed.
    if (query.sort === "total" && form.wanted >= PAGE_MAX)
        query.sort = "name";
    for await (const counter of list("counters", query, signal, onPage))
        if (counters.push(counter) > form.wanted && !sortsByTotal())
            break;
    return (sortsByTotal() ? counters.sort(byTotal) : counters).slice(0, form.wanted + 1);
}

/** @param {Counter[]} counters @returns {Promise<Counter[]>} */
export async function updateTotals(counters) {
    const updated = [];

    for (let i = 0; i < counters.length; i += NAMES_PER_REQUEST) {
        const names = counters.slice(i, i + NAMES_PER_REQUEST).map(counter => counter.name).join();
        updated.push(...(await request("GET", "counters", {names})).counters);
    }
    return sortsByTotal() ? updated.sort(byTotal) : updated;
}

/**
 * Returns the counters with their current totals. A search that takes several pages is repeated that much less often,
 * so that its cost does not grow with the number of counters.
 * @param {AbortSignal} signal
 */
async function currentCounters(signal) {
    const id = JSON.stringify([filter(), form.select.value, form.wanted]);
    let pages = 0;

    if (id === found.id && performance.now() < found.dueMs)
        return updateTotals(found.counters);
    const counters = await search(signal, () => pages++);
    Object.assign(found, {id, counters, dueMs: performance.now() + (pages - 1) * POLL_MS});
    return counters;
}

/** @param {{name: string, isVote: boolean}} item */
function counterRow({name, isVote}) {
    const [prefix] = /^.+[-._](?=.)/.exec(name) || [""];
    const compare = () => {
        form.input.value = `${prefix}*`;
        $("h2", section).focus();
        form.restart();
    };
    const set = () => openSetCounter(name, BigInt(row.dataset.total));
    const row = element("li", {}, element(
        "div", {},
        element("p", {className: "usage"},
                element("bdi", {className: "key"}, historyLink({kind: "counter", name}, name)),
                element("span", {className: "total"}), isVote ? element("span", {className: "share"}) : ""),
        isVote ? element("progress", {ariaHidden: "true"}) : ""),
        element("span", {className: "actions"},
                isVote || !prefix ? ""
                    : element("button", {onclick: compare, ariaLabel: `Compare ${prefix}*`}, "Compare"),
                may("correct", name) ? rowButton("Set", {name}, set) : ""));

    return row;
}

/** @param {Counter[]} all One more than are wanted, if there are more. @param {string} text The search. */
function showCounters(all, text) {
    const isVote = text.endsWith("*"), counters = all.slice(0, form.wanted);
    const isComplete = all.length === counters.length;
    // Like a display, a vote gives a negative total no share. Shares are only known if no candidate is left out.
    const totals = counters.map(counter => Math.max(0, Number(counter.total)));
    const fractions = isVote && isComplete ? shares(totals, 1) : [], highest = Math.max(1, ...totals);

    // Totals are updated in place, so that they do not disturb a click or the focus.
    renderRows(section, counters.map(({name}) => ({name, isVote})), counterRow);
    section.classList.toggle("vote", isVote);
    section.querySelectorAll("li").forEach((/** @type {HTMLElement} */ row, /** @type {number} */ i) => {
        row.dataset.total = String(counters[i].total);
        setText($(".total", row), BigInt(counters[i].total).toLocaleString());
        if (isVote) {
            $("progress", row).value = totals[i] / highest;
            setText($(".share", row), i in fractions
                ? fractions[i].toLocaleString([], {style: "percent", minimumFractionDigits: 1}) : "");
        }
    });
    form.more.hidden = isComplete;
    $("#download").disabled = counters.length === 0;
    const sum = counters.reduce((total, counter) => total + BigInt(counter.total), BigInt(0));
    setText($(".summary", section), session.token.read.length === 0 ? "Your token may not read counters."
        : counters.length === 0 ? (text ? `Nothing matches “${text}”.` : noneText("counters", " yet"))
        : `${isComplete ? "" : "The first "}${plural(counters.length, "counter")}` +
          (isVote && isComplete ? `, ${sum.toLocaleString()} in total` : "") +
          (isVote ? ". These are lifetime totals: they include earlier votes and corrections." : ""));
}

/**
 * Marks closed votes. Finding them is costly, so it is done only for a comparison or an exact name.
 * @param {Counter[]} counters @param {string} text The search. @param {AbortSignal} signal
 */
async function showVotes(counters, text, signal) {
    const isVote = /.\*$/.test(text);
    const names = counters.map(counter => counter.name).filter(name => isVote || name === text).sort();
    const {closed, others} = await votesOf(names, signal);
    const titles = closed.map(vote => vote.name || vote.counters[0]).join(", ");

    signal.throwIfAborted();
    section.classList.toggle("closed", closed.length > 0 && others.length === 0);
    setText($("#counters-closed"), closed.length === 0 ? ""
        : closed.length === 1 ? `The vote ${titles} is closed.` : `The votes ${titles} are closed.`);
    $("#close-counters").hidden = !isVote || !form.more.hidden || others.length === 0 ||
        !others.every(name => may("correct", name));
    $("#close-counters").onclick = () => confirmCloseCounters(others);
}

/** @param {AbortSignal} signal */
export async function loadCounters(signal) {
    const text = form.input.value.trim(), counters = await currentCounters(signal);

    signal.throwIfAborted();
    showCounters(counters, text);
    section.classList.remove("stale");
    await showVotes(counters, text, signal);
}

onClick($("#download"), async () => {
    const isSorted = sortsByTotal(), counters = await listAll("counters", filter(), new AbortController().signal);

    if (isSorted)
        counters.sort(byTotal);
    download("counters", ["name,total", ...counters.map(({name, total}) => `${escapeCell(name)},${total}`)]);
    notify(`Downloaded ${plural(counters.length, "counter")}.`);
});
