// Undoes corrections, each at most once.
//
// Every page sends a correction's reversal with the same idempotency key, so the node refuses a second one. Activity
// also searches the log first, because keys expire, and the messages of version 0.5.0 used random ones.
import {HISTORY_TIMEOUT_MS, nodeTimeMs, request} from "./api.js";
import {confirmAction, element, notify, notifyWritten, warn} from "./dom.js";
import {isPayable, previewText, refusalText, sendPayment} from "./payments.js";
import {targetOf} from "./quota_totals.js";

/**
 * @typedef {import("./activity_rows.js").LogEvent} LogEvent
 * @typedef {Pick<LogEvent, "id" | "kind" | "name" | "of" | "period" | "amount" | "ends_ms"> &
 *           {time_ms?: number, text?: string, force?: boolean}} Correction `force` allows its undo to leave a debt.
 */

/** Returns the reason that marks a correction as the reversal of this one. @param {{id: string}} correction */
const undoReason = ({id}) => `undo of ${id.slice(0, 8)}`;

/** @param {string} text A correction's token and reason. */
export const isReversal = text => /: undo( of [0-9a-f]{8})?$/.test(text);

/** Returns true for a correction with which the console has set a total to 0. @param {string} text Its reason. */
export const isReset = text => /: (reset|check-out|set to 0)$/.test(text);

/** @param {string} text A correction's token and reason. */
export const isCheckOut = text => text.endsWith(": check-out");

/**
 * Returns the corrections that check-outs have made, and the reversals of those.
 * @template {{id: string, text?: string}} T
 * @param {T[]} corrections Oldest first.
 */
export function findCheckOuts(corrections) {
    const found = /** @type {Set<T>} */ (new Set()), reversals = new Set();

    for (const each of corrections) {
        const {text = ""} = each;

        if (isCheckOut(text) || reversals.has(text.split(": ").at(-1))) {
            found.add(each);
            reversals.add(undoReason(each));
        }
    }
    return found;
}

/**
 * Omits each correction that a later row reverses, together with that row.
 * @template {{id?: string, text?: string, corrections?: number}} T
 * @param {T[]} rows Those of a statement, oldest first.
 */
export function withoutUndone(rows) {
    const omitted = new Set(), reversals = /** @type {Map<string, T>} */ (new Map());

    for (const row of rows.filter(each => each.id && each.corrections).reverse()) {
        const reversal = reversals.get(undoReason(row));

        if (reversal && reversal.corrections === -row.corrections)
            omitted.add(row).add(reversal);
        else if (isReversal(row.text || ""))
            reversals.set(row.text.split(": ").at(-1), row);
    }
    return rows.filter(row => !omitted.has(row));
}

/** Returns true for the reversal of a reset or a check-out. @param {LogEvent} event @param {LogEvent[]} events */
export const undoesReset = ({text = ""}, events) =>
    isReversal(text) && events.some(each => isReset(each.text || "") && text.endsWith(undoReason(each)));

/** A quota's correction ends with its period. Undoing it later would change the next one. @param {Correction} each */
export const isInEffect = each => (each.ends_ms || Infinity) > nodeTimeMs();

/**
 * A reversal from a message of version 0.5.0 has the bare reason "undo", so it matches any correction of its amount.
 * @param {LogEvent} reversal @param {LogEvent} event
 */
const reverses = ({name, of, period, amount, text = ""}, event) =>
    name === event.name && of === event.of && period === event.period && amount === -event.amount &&
    (text.endsWith(undoReason(event)) || text.endsWith(": undo"));

/**
 * Returns the corrections that have been reversed. A reversal belongs to the latest correction that it matches.
 * @param {LogEvent[]} events Newest first.
 */
export function findUndone(events) {
    const undone = /** @type {Set<LogEvent>} */ (new Set()), reversals = /** @type {LogEvent[]} */ ([]);

    for (const event of events.filter(each => each.op === "correct")) {
        const index = reversals.findLastIndex(reversal => reverses(reversal, event));

        if (index >= 0) {
            undone.add(event);
            reversals.splice(index, 1);
        }
        if (isReversal(event.text || ""))
            reversals.push(event);
    }
    return undone;
}

/**
 * Returns the changes in the log that match a query, newest first.
 * @param {import("./api.js").Query} query @param {(changes: LogEvent[]) => boolean} isEnough Checked after each page.
 */
async function readChanges(query, isEnough) {
    const changes = /** @type {LogEvent[]} */ ([]);

    for (let page = {more: true, last: "", events: []}; page.more && !isEnough(changes);) {
        page = await request("GET", "events", {...query, changes: true, before: page.last}, undefined,
                             {timeoutMs: HISTORY_TIMEOUT_MS});
        changes.push(...page.events);
    }
    return changes;
}

/** @param {LogEvent} event */
export async function isUndoneInLog({id, kind, name, of, period, time_ms: timeMs}) {
    const isSame = (/** @type {LogEvent} */ each) =>
        each.id === id && each.time_ms === timeMs && each.of === of && each.period === period;
    const changes = await readChanges({kind, name, of, since: new Date(timeMs).toISOString()},
                                      read => read.some(isSame));

    return [...findUndone(changes)].some(isSame);
}

/** Returns true if the node checks the undo against the phone's stay and credit. @param {Correction} each */
const isPayment = each => each.kind === "quota" && isPayable(each) && each.time_ms && !isCheckOut(each.text || "");

/** Adds the opposite amount. The result has `repeat` if that was done before. @param {Correction} correction */
export function reverse(correction, preview = false) {
    const {kind, name, amount, time_ms: timeMs, force} = correction;
    const reason = undoReason(correction), key = `console:undo:${correction.id}`;

    return isPayment(correction) ? sendPayment(correction, -amount, {reason, undoes_ms: timeMs, force, preview}, key)
        : request("POST", `corrections/${name}`, {},
                  {...kind === "quota" && {...targetOf(correction), force: true}, by: -amount, reason}, {key});
}

/**
 * Describes the undo of a phone's payment, with a warning if it leaves a debt. Returns null for another correction,
 * and throws if the node refuses the undo.
 * @param {Correction} correction @returns {Promise<{text: string, debt: HTMLElement | undefined} | null>}
 */
export async function previewReversal(correction) {
    if (!isPayment(correction))
        return null;
    const preview = await reverse(correction, true), {refusal} = preview;

    if (refusal && refusal.type !== "leaves_debt")
        throw new Error(`Nothing was undone: ${refusal.message}.`);
    return {text: previewText(preview), debt: refusal && element("p", {className: "banner"}, refusalText(refusal))};
}

export const notifyAlreadyUndone = () =>
    notifyWritten("This correction has been undone already, so nothing was changed.", {status: "FINAL"});

/**
 * Undoes the corrections of one action, and reports the outcome. Retrying this is safe.
 * @param {Correction[]} corrections @param {(result: any) => string} success Gets the first response.
 */
export async function undoCorrections(corrections, success) {
    const results = await Promise.all(corrections.filter(isInEffect).map(each => reverse(each)));

    if (results.length === 0) {
        notify("");
        warn("Nothing was undone: the period has ended.");
    } else if (results.every(result => result.repeat)) {
        notifyAlreadyUndone();
    } else {
        notifyWritten(success(results[0]),
                      {status: (results.find(each => each.status !== "FINAL") || results[0]).status});
    }
}

/**
 * Undoes a correction that the user has just made. It asks only if that leaves a debt.
 * @param {Correction} correction @param {(result: any) => string} success
 */
export async function undoAtOnce(correction, success) {
    const preview = isInEffect(correction) && await previewReversal(correction);

    if (!preview || !preview.debt)
        return undoCorrections([correction], success);
    confirmAction("Undo", "this correction", preview.text,
                  () => undoCorrections([{...correction, force: true}], success), preview.debt);
}
