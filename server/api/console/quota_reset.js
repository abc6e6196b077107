// The confirmation that resets a quota's key.
//
// A reset and its undo together must leave the totals, their maximums, their periods and the bill as they were, and
// lose no call. The console therefore corrects each total to 0, which one opposite correction undoes. The node's own
// reset deletes the totals and logs no amounts, so it is used only where corrections cannot do the job.
import {may, newIdempotencyKey, nodeTimeMs, request, writePath} from "./api.js";
import {$, confirmAction, describe, notify, notifyWritten, offerUndo, setText, warn} from "./dom.js";
import {AMOUNT_MAX, balanceText, readTotals, targetOf} from "./quota_totals.js";

/** @typedef {import("./usage.js").Quota} Quota */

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
    const balances = totals.map(total => balanceText(total.amount, total)).join(", and ");
    const credit = creditIn(totals), isEmpty = removesEmptyRow(quota, totals);

    return [balances && `${describe(quota)} has ${balances}.`,
            isEmpty ? "A reset removes it from the list." : "Its total will be 0 in all its periods.",
            credit > 0 && `This removes its credit of ${credit.toLocaleString()}.`,
            !isEmpty && (!totals.every(canCorrect) ? "This cannot be undone."
                : totals.some(isRolling) && "It has a rolling window, so undoing this would start a new period."),
    ].filter(Boolean).join(" ");
}

/** @param {Quota} total @param {number} by @param {"reset" | "undo"} reason @param {string} key */
const correct = (total, by, reason, key) =>
    request("POST", `corrections/${total.name}`, {}, {...targetOf(total), by, reason, force: true},
            {key: `${key}:${total.period}:${by}`});

/**
 * Calls that arrive meanwhile still count. If the correction takes the total past 0, as after a colleague's reset or
 * the end of the period, it is reversed.
 * @param {Quota} total @param {{key: string}} attempt
 */
async function correctToZero(total, attempt) {
    const {number, status} = await correct(total, -total.amount, "reset", attempt.key);

    if (number * total.amount >= 0)
        return {status};
    await correct(total, total.amount, "undo", attempt.key);
    Object.assign(attempt, {key: newIdempotencyKey()});
    throw new Error("The total has changed meanwhile, and was not reset. Check it, and click Reset again.");
}

/** Retrying this is safe. @param {Quota} quota @param {Quota[]} removed @param {string} key */
async function undo(quota, removed, key) {
    const current = removed.filter(total => (total.last_ends_ms || total.ends_ms || Infinity) > nodeTimeMs());
    const results = await Promise.all(current.map(total => correct(total, total.amount, "undo", key)));

    if (results.length > 0)
        return notifyWritten(`Undone: ${describe(quota)} has its total again.` +
                             (current.some(isRolling) ? " Its rolling window begins now." : ""),
                             {status: (results.find(each => each.status !== "FINAL") || results[0]).status});
    notify("");
    warn("Nothing was undone: the period has ended.");
}

/** @param {Quota} quota @param {Quota[]} totals What the reset removes. @param {{key: string}} attempt */
async function reset(quota, totals, attempt) {
    const removed = totals.filter(total => total.amount !== 0 && canCorrect(total));
    const deletes = !canCorrect(quota) || !totals.every(canCorrect) || totals.some(isRolling) ||
        removesEmptyRow(quota, totals);
    let result;

    for (const total of removed)
        result = await correctToZero(total, attempt);
    if (deletes)
        result = await request("DELETE", writePath("quotas", quota.name), {of: quota.of});
    if (!result)
        return notify(`${describe(quota)} is already at 0.`);
    // To the node, a total of 0 is not found.
    notifyWritten(`Reset ${describe(quota)}.`, {...result, found: totals.length > 0 || result.found},
                  `Nothing was reset: ${describe(quota)} has no total.`);
    if (removed.length > 0)
        offerUndo(() => undo(quota, removed, attempt.key));
}

/** @param {Quota} quota The row on which the user has clicked. Its key may have totals in other periods. */
export function confirmReset(quota) {
    const attempt = {key: newIdempotencyKey()}, text = $("#confirm-text");
    let shown = [quota];
    /** The dialog may have been opened for another item meanwhile. @param {Quota[]} totals */
    const show = totals => {
        if (text.textContent === consequence(quota, shown))
            setText(text, consequence(quota, shown = totals));
    };

    confirmAction("Reset", "quota", consequence(quota, shown), async () => {
        const named = creditIn(shown), totals = await readTotals(quota);

        show(totals);
        if (creditIn(totals) > named)
            throw new Error("Nothing was reset, because there is more credit than was shown. Check it, and click " +
                            "Reset again.");
        await reset(quota, totals, attempt);
    });
    readTotals(quota).then(show, () => {}); // Submitting reads them again, and reports a failure.
}
