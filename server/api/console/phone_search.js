// The first page's search for a phone or caller.
import {request} from "./api.js";
import {$, element, formatTime, phoneLink, renderRows, setText, viewUrl} from "./dom.js";
import {verdictCorrector} from "./freepbx.js";
import {byText, isSitePrefix, phoneMatcher} from "./phone_filter.js";
import {TYPING_MS, callerOf, searchTerms} from "./search.js";

/**
 * @typedef {{summary: string, summary_parts?: {before: string, time_ms: number, after: string}}} Verdict
 * @typedef {Verdict & {phone: string, state: string, label?: string}} Match
 */
/**
 * @typedef {object} Found
 * @property {Match[]} matches
 * @property {boolean} more The node may have further matches.
 * @property {Match} [typed] The match that is the text in any spelling.
 * @property {Match} [offered] Otherwise, a row that opens the text as a phone.
 * @property {Match} [target] Enter opens it.
 */

const form = $("#phone-search"), input = $("input", form), results = $("#phone-results");
let timer = 0;

/** Returns the node's verdict, with its time in the format of the page's other times. @param {Verdict} verdict */
export const verdictText = ({summary, summary_parts: parts}) =>
    parts ? parts.before + formatTime(parts.time_ms) + parts.after : summary;

/** @param {Match} match */
export const phoneRow = ({phone, label = "", state, ...verdict}) => element("li", {}, element(
    "div", {className: state === "ok" || state === "unknown" ? "" : "danger"},
    element("p", {className: "usage"}, element("bdi", {className: "key"}, phoneLink(phone)),
            element("bdi", {className: "label"}, label),
            element("span", {}, verdictText(verdict)))));

/** Returns the first match of each phone. @param {Match[]} matches */
export function distinctPhones(matches) {
    const seen = new Set();

    return matches.filter(({phone}) => !seen.has(phone) && seen.add(phone));
}

/** Returns the match that is the text in any spelling. @param {string} text @param {Match[]} matches */
async function findTyped(text, matches) {
    const exact = matches.find(each => each.phone === text);

    if (exact || matches.length === 0)
        return exact;
    // Only the node knows which spellings are the same number.
    const {phone} = await request("GET", "phone", {phone: text});
    const inAnyCase = matches.filter(each => each.phone.toLowerCase() === phone.toLowerCase());
    return inAnyCase.length === 1 ? inAnyCase[0] : undefined;
}

/** @param {string} text @returns {Promise<Found>} */
export async function findPhones(text) {
    const key = callerOf(text) || text, isMatch = phoneMatcher(text);
    // The separators of a number may be part of a label.
    const terms = new Set([...searchTerms(key), text]);
    const [corrected, pages] = await Promise.all([
        verdictCorrector(), Promise.all([...terms].map(search => request("GET", "phones", {search})))]);
    const matches = distinctPhones(pages.flatMap(page => page.phones)).map(corrected)
        .filter(each => !isSitePrefix(text) || isMatch(each.phone)).sort(byText("phone"));
    const more = pages.some(page => page.more), typed = await findTyped(key, matches);
    const labelled = matches.filter(({label = ""}) => label.toLowerCase() === text.toLowerCase());

    if (typed || (isSitePrefix(text) && matches.length > 0))
        return {matches, more, typed, target: typed};
    // Its page still has the statements of earlier months, and takes a first payment.
    const offered = {phone: key, state: "unknown", summary: "Not found; open it as typed"};
    return {matches, more, offered: labelled.length === 0 ? offered : undefined,
            target: matches.length === 0 ? offered : labelled.length === 1 && !more ? labelled[0] : undefined};
}

/** Opens the typed phone when a search is submitted. @param {HTMLInputElement} field */
export function openOnEnter(field) {
    field.form.addEventListener("submit", async () => {
        const text = field.value.trim(), page = location.hash;
        // The list of results reports a failure.
        const found = text && await findPhones(text).catch(() => null);

        if (found && found.target && text === field.value.trim() && page === location.hash)
            location.assign(viewUrl("phone", {of: found.target.phone}));
    });
}

/** Shows the matches for the text in the field. */
export async function searchPhones() {
    const text = input.value.trim();

    clearTimeout(timer);
    const {matches = [], more, typed, offered, failure = ""} = !text ? {}
        : await findPhones(text).catch(error => ({failure: error.message}));
    if (text !== input.value.trim())
        return;
    results.hidden = !text;
    renderRows(results, distinctPhones([typed, ...matches, offered].filter(Boolean)), phoneRow);
    setText($("#phone-results > .hint"), failure);
    Object.assign($("#phone-results > a"), {hidden: !more, href: viewUrl("phones", {search: text})});
}

input.oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(searchPhones, TYPING_MS);
};
form.onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    searchPhones();
};
openOnEnter(input);
