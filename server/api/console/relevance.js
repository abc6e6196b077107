// Hides the tabs and panels for which the token has no right. Such an element lists the rights that make it useful, as
// in data-needs="read:note write:note". A hidden page still opens by its URL.
//
// A right is granted on a name, whatever is stored under it. A name counts as the kinds that are stored under it, and
// as those that Tally itself defines for it. A pattern, and a name without either, count as every kind.
import {listAll, request, session} from "./api.js";
import {LABELS_LIST} from "./labels.js";
import {MANUAL_LOCK_NOTE} from "./locks.js";
import {PRICES_LIST} from "./money.js";
import {isSwitch} from "./notes.js";
import {CALLS_QUOTA, LOCK_QUOTA, MINUTES_QUOTA, PREPAID_QUOTA} from "./quota_totals.js";
import {BOOKKEEPING_LIMITS} from "./trunks.js";

/** @typedef {[name: string, kind: string]} Use */

const KINDS = ["counter", "note", "switch", "limit", "quota", "phone"];
/**
 * The kind "phone" is for what only the pages of phones show. "barred" is the manual's name for TALLY_BARRED's list.
 * @type {Use[]}
 */
const USES_OF_RULES = [
    [CALLS_QUOTA, "quota"], [MINUTES_QUOTA, "quota"], [PREPAID_QUOTA, "quota"], [LOCK_QUOTA, "quota"],
    [MANUAL_LOCK_NOTE, "phone"], ["barred", "note"], [LABELS_LIST, "note"], [LABELS_LIST, "phone"],
    ...BOOKKEEPING_LIMITS.map(name => /** @type {Use} */ ([name, "phone"]))];

/** @param {string} name */
const isOfRules = name => USES_OF_RULES.some(([used]) => used === name);

/**
 * Prices appear only as charges and in a dialog of Bill, so a right to them shows no tab.
 * @param {"read" | "write" | "correct" | "history"} right
 */
const namesWith = right => session.token[right].filter(name => name !== PRICES_LIST);

/** Returns what the node stores under the names that the token may read. @returns {Promise<Use[]>} */
async function fetchUses() {
    const {signal} = new AbortController();
    const [counters, {limits, quotas}, notes] = await Promise.all([
        listAll("counters", {}, signal), request("GET", "usage"), listAll("notes", {distinct: true}, signal)]);
    /** @param {any[]} items @param {string} kind @returns {Use[]} */
    const uses = (items, kind) => items.map(({name, internal}) => [name, internal ? "phone" : kind]);

    return [...uses(counters, "counter"), ...uses(limits, "limit"), ...uses(quotas, "quota"), ...uses(notes, "note"),
            ...uses(notes.filter(isSwitch), "switch")];
}

/** Returns no uses if they cannot be determined, so that every name then counts as any kind. */
async function knownUses() {
    const read = namesWith("read");

    // A pattern shows all tabs, and its listings may be long.
    if (read.length === 0 || read.some(name => name.endsWith("*")))
        return USES_OF_RULES;
    return fetchUses().then(uses => [...USES_OF_RULES, ...uses], () => []);
}

/**
 * Shows the tabs and panels of a use that was unknown at sign-in, such as a limit without a call since a restart.
 * @param {string} need One right, as in data-needs. A list of several matches nothing.
 */
export function showRelevant(need) {
    for (const each of document.querySelectorAll(`.irrelevant[data-needs~="${need}"]`))
        each.classList.remove("irrelevant");
}

/** @param {string} name @param {string} right @param {Use[]} uses */
function kindsOf(name, right, uses) {
    const kinds = uses.filter(([used]) => used === name).map(([, kind]) => kind);

    if (kinds.length === 0)
        return KINDS;
    if (isOfRules(name))
        return kinds;
    // The token can store what is missing, such as a switch that has expired, or the first credit of a quota.
    return right === "write" && !kinds.includes("note") ? [...kinds, "note", "switch"]
        : right === "correct" && !kinds.includes("note") ? [...kinds, "quota"] : kinds;
}

/** @param {boolean} seesNodes The token has the right nodes = read. */
export async function hideIrrelevant(seesNodes) {
    const uses = await knownUses(), rights = new Set(seesNodes ? ["read:node"] : []);

    for (const right of /** @type {const} */ (["read", "write", "correct", "history"]))
        for (const name of namesWith(right))
            for (const kind of kindsOf(name, right, uses))
                rights.add(`${right}:${kind}`);
    for (const each of document.querySelectorAll("[data-needs]"))
        each.classList.toggle("irrelevant", !each.getAttribute("data-needs").split(" ").some(need => rights.has(need)));
}
