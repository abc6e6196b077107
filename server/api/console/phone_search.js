// The first page's search for a phone or caller.
import {request} from "./api.js";
import {$, element, formatTime, phoneLink, renderRows, setText, viewUrl} from "./dom.js";
import {TYPING_MS, callerOf, searchTerms} from "./search.js";

/**
 * @typedef {{summary: string, summary_parts?: {before: string, time_ms: number, after: string}}} Verdict
 * @typedef {Verdict & {phone: string, state: string}} Match
 */
/** @typedef {{matches: Match[], hint: string, target?: Match}} Found Enter opens `target`. */

const form = $("#phone-search"), input = $("input", form), results = $("#phone-results");
let timer = 0;

/** Returns the node's verdict, with its time in the format of the page's other times. @param {Verdict} verdict */
export const verdictText = ({summary, summary_parts: parts}) =>
    parts ? parts.before + formatTime(parts.time_ms) + parts.after : summary;

/** @param {Match} match */
export const phoneRow = ({phone, state, ...verdict}) => element("li", {}, element(
    "div", {className: state === "ok" || state === "unknown" ? "" : "danger"},
    element("p", {className: "usage"}, element("bdi", {className: "key"}, phoneLink(phone)),
            element("span", {}, verdictText(verdict)))));

/** Puts 101 before 1001. */
export const comparePhones = new Intl.Collator([], {numeric: true}).compare;

/** @param {Match[]} matches */
export const sortPhones = matches => [...matches].sort((a, b) => comparePhones(a.phone, b.phone));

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
    const key = callerOf(text) || text;
    const pages = await Promise.all([...searchTerms(key)].map(search => request("GET", "phones", {search})));
    const found = sortPhones([...new Map(pages.flatMap(page => page.phones).map(each => [each.phone, each])).values()]);
    const hint = pages.some(page => page.more) ? "There may be more. Type the whole number or name." : "";
    const typed = await findTyped(key, found);

    if (typed)
        return {matches: [typed, ...found.filter(each => each !== typed)], hint, target: typed};
    // Its page still has the statements of earlier months, and takes a first payment.
    const offered = {phone: key, state: "unknown", summary: "Not found; open it as typed"};
    return {matches: [...found, offered], hint, target: found.length === 0 ? offered : undefined};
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
    const {matches, hint} = !text ? {matches: [], hint: ""}
        : await findPhones(text).catch(error => ({matches: [], hint: error.message}));
    if (text !== input.value.trim())
        return;
    results.hidden = !text;
    renderRows(results, matches, phoneRow);
    setText($("#phone-results > .hint"), hint);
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
