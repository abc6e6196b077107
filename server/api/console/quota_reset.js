// The confirmation that resets a quota's key.
//
// A reset and its undo together must leave the totals, their maximums, their periods and the bill as they were, and
// lose no call. The console therefore corrects each total to 0, which one opposite correction undoes. The node's own
// reset deletes the totals and logs no amounts, so it is used only where corrections cannot do the job.
import {may, newIdempotencyKey, request, writePath} from "./api.js";
import {$, confirmAction, describe, notify, notifyWritten, offerUndo, setText} from "./dom.js";
import {AMOUNT_MAX, MINUTES_QUOTA, PREPAID_QUOTA, balanceText, readKey, targetOf} from "./quota_totals.js";
import {reverse, undoCorrections} from "./undo.js";

/**
 * @typedef {import("./usage.js").Quota} Quota
 * @typedef {{totals: Quota[], revision: string}} Key
 */

// Before a phone's first stored check-out, the reason "reset" would end its stay.
const REASON = "set to 0";

/** @param {Quota[]} totals */
const creditIn = totals => totals.reduce((sum, total) => sum + Math.max(0, -total.amount), 0);

/** @param {Quota} total */
const canCorrect = total =>
    may("correct", total.name) && total.period !== "unknown" && Math.abs(total.amount) <= AMOUNT_MAX;

/** A correction expires with the oldest count, so such a total would rise again. @param {Quota} total */
const isRolling = total => total.last_ends_ms !== undefined;

/** @param {Quota} quota The row on which the user has clicked. @param {Quota[]} totals */
const removesEmptyRow = (quota, totals) => [quota, ...totals].every(total => total.amount === 0);

/** @param {Quota} quota @param {Quota[]} totals */
function consequence(quota, totals) {
    const balances = totals.map(total => ({...total, prepaid: quota.prepaid && total.period === quota.period}))
        .map(total => balanceText(total.amount, total)).join(", and ");
    const credit = creditIn(totals), isEmpty = removesEmptyRow(quota, totals);

    return [balances && `${describe(quota)} has ${balances}.`,
            isEmpty ? "A reset removes it from the list of quotas." : "Its total will be 0 in all its periods.",
            credit > 0 && `This removes its credit of ${credit.toLocaleString()}.`,
            !isEmpty && (!totals.every(canCorrect) ? "This cannot be undone."
                : totals.some(isRolling) && "It has a rolling window, so undoing this would start a new period."),
            quota.of && [MINUTES_QUOTA, PREPAID_QUOTA].includes(quota.name) &&
                "A reset does not separate guests: only Check out ends a stay.",
    ].filter(Boolean).join(" ");
}

/**
 * Calls that arrive meanwhile still count. If the correction takes the total past 0, as after a colleague's
 * simultaneous reset or the end of the period, it is reversed.
 * @param {Quota} total @param {{key: string}} attempt
 */
async function correctToZero(total, attempt) {
    const amount = -total.amount, body = {...targetOf(total), by: amount, reason: REASON};
    const {id, number, status} = await request("POST", `corrections/${total.name}`, {force: true, with_id: true}, body,
                                               {key: `${attempt.key}:${total.period}:${amount}`});
    const correction = {...total, id, kind: "quota", amount, ends_ms: total.last_ends_ms || total.ends_ms, status};

    if (number * total.amount >= 0)
        return correction;
    await reverse(correction);
    Object.assign(attempt, {key: newIdempotencyKey()});
    throw new Error("The total has changed meanwhile, and was not reset. Check it, and click Reset again.");
}

/** @param {Quota} quota @param {Quota[]} totals */
const needsDeletion = (quota, totals) =>
    !canCorrect(quota) || !totals.every(canCorrect) || totals.some(isRolling) || removesEmptyRow(quota, totals);

/** @param {Quota} quota @param {Quota[]} totals What the reset removes. @param {{key: string}} attempt */
async function reset(quota, totals, attempt) {
    const corrections = /** @type {(Quota & import("./undo.js").Correction & {status: string})[]} */ ([]);

    for (const total of totals.filter(each => each.amount !== 0 && canCorrect(each)))
        corrections.push(await correctToZero(total, attempt));
    const result = needsDeletion(quota, totals)
        ? await request("DELETE", writePath("quotas", quota.name), {of: quota.of}) : corrections.at(-1);
    // To the node, a total of 0 is not found.
    const found = totals.length > 0 || result.found;
    notifyWritten(`Reset ${describe(quota)}.`, {...result, found},
                  `Nothing was reset: ${describe(quota)} has no total.`);
    if (corrections.length > 0)
        offerUndo(() => undoCorrections(corrections, () => `Undone: ${describe(quota)} has its total again.` +
                                        (corrections.some(isRolling) ? " Its rolling window begins now." : "")));
}

/** Returns why the user has to confirm again, or "". @param {Key} shown @param {Key} current */
function conflictOf(shown, current) {
    if (creditIn(current.totals) > creditIn(shown.totals))
        return "there is more credit than was shown";
    return current.revision !== shown.revision && current.totals.length > 0
        ? "the total has been corrected meanwhile, or the node has restarted" : "";
}

/**
 * Resets nothing if the key has been corrected since the dialog showed its totals.
 * @param {Quota} quota The row on which the user has clicked. Its key may have totals in other periods.
 * @param {Node} [details] Shown above the balance.
 */
export function confirmReset(quota, details) {
    const attempt = {key: newIdempotencyKey()}, text = $("#confirm-text");
    let shown = {totals: [quota], revision: ""};
    /** The dialog may have been opened for another item meanwhile. @param {Key} current */
    const show = current => {
        if (text.textContent === consequence(quota, shown.totals))
            setText(text, consequence(quota, current.totals));
        shown = current;
    };
    const firstLook = readKey(quota).then(show, () => {}); // Submitting reads again, and reports a failure.

    confirmAction("Reset", "quota", consequence(quota, shown.totals), async () => {
        const {totals} = shown;
        await firstLook;
        const current = await readKey(quota), conflict = conflictOf({...shown, totals}, current);

        show(current);
        if (!needsDeletion(quota, current.totals) && current.totals.every(total => total.amount === 0))
            return notify(`${describe(quota)} is already at 0.`);
        if (conflict)
            throw new Error(`Nothing was reset, because ${conflict}. Check it, and click Reset again.`);
        await reset(quota, current.totals, attempt);
    }, details);
}
