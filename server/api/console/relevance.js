// Hides the tabs and panels for which the token has no right. Such an element lists the rights that make it useful, as
// in data-needs="read:note write:note". A hidden page still opens by its URL.
//
// A right is granted on a name, whatever is stored under it. A name is therefore taken to be of the kinds that the node
// and the outbound rules use it for, and of any kind if it is a pattern or has no use yet.
import {listAll, may, request, session} from "./api.js";
import {MANUAL_LOCK_NOTE} from "./locks.js";
import {isSwitch} from "./notes.js";
import {CALLS_QUOTA, LOCK_QUOTA, MINUTES_QUOTA, PREPAID_QUOTA} from "./quota_totals.js";
import {BOOKKEEPING_LIMITS} from "./trunks.js";

/** @typedef {[name: string, kind: string]} Use */

const KINDS = ["counter", "note", "switch", "limit", "quota", "phone"];
const NAMES_MAX = 100; // in one request
/**
 * The kind "phone" is for what only the pages of phones show. "barred" is the manual's name for TALLY_BARRED's list.
 * @type {Use[]}
 */
const USES_OF_RULES = [
    [CALLS_QUOTA, "quota"], [MINUTES_QUOTA, "quota"], [PREPAID_QUOTA, "quota"], [LOCK_QUOTA, "quota"],
    [MANUAL_LOCK_NOTE, "phone"], ["barred", "note"],
    ...BOOKKEEPING_LIMITS.map(name => /** @type {Use} */ ([name, "phone"]))];

/** Returns what the node stores under these names. @param {string[]} names @returns {Promise<Use[]>} */
async function fetchUses(names) {
    const [{counters}, {limits, quotas}, notes] = await Promise.all([
        request("GET", "counters", {names: names.join()}), request("GET", "usage"),
        listAll("notes", {distinct: true}, new AbortController().signal)]);
    /** @param {any[]} items @param {string} kind @returns {Use[]} */
    const uses = (items, kind) => items.map(({name, internal}) => [name, internal ? "phone" : kind]);

    return [...uses(counters.filter((/** @type {{total: number}} */ counter) => counter.total !== 0), "counter"),
            ...uses(limits, "limit"), ...uses(quotas, "quota"), ...uses(notes, "note"),
            ...uses(notes.filter(isSwitch), "switch")];
}

/** Returns no uses if they cannot be determined, so that every name then counts as any kind. */
async function knownUses() {
    const {read, write, correct} = session.token;
    const names = [...new Set([...read, ...write, ...correct])]
        .filter(name => !name.endsWith("*") && may("read", name));

    if (names.length === 0)
        return USES_OF_RULES;
    if (names.length > NAMES_MAX)
        return [];
    return fetchUses(names).then(uses => [...USES_OF_RULES, ...uses], () => []);
}

/** @param {boolean} seesNodes The token has the right nodes = read. */
export async function hideIrrelevant(seesNodes) {
    const uses = await knownUses(), rights = new Set(seesNodes ? ["read:node"] : []);

    for (const right of /** @type {const} */ (["read", "write", "correct"]))
        for (const name of session.token[right]) {
            const kinds = uses.filter(([used]) => used === name).map(([, kind]) => kind);

            for (const kind of kinds.length > 0 ? kinds : KINDS)
                rights.add(`${right}:${kind}`);
        }
    for (const each of document.querySelectorAll("[data-needs]"))
        each.classList.toggle("irrelevant", !each.getAttribute("data-needs").split(" ").some(need => rights.has(need)));
}
