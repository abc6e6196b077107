// The confirmation that resets a quota. The log does not record what a reset removes, so this module does.
import {may, newIdempotencyKey, request, writePath} from "./api.js";
import {$, confirmAction, describe, notifyWritten, offerUndo, setText} from "./dom.js";
import {balanceText, readTotals, targetOf} from "./quota_totals.js";

/** @typedef {import("./usage.js").Quota} Quota */

/** @param {Quota[]} totals */
const creditIn = totals => totals.reduce((sum, total) => sum + Math.max(0, -total.amount), 0);

/** @param {Quota} quota @param {Quota[]} totals */
function consequence(quota, totals) {
    const balances = totals.map(total => balanceText(total.amount, total)).join(", and ");
    const credit = creditIn(totals);

    return (balances && `${describe(quota)} has ${balances}. `) + "Its total will be 0 in all its periods." +
        (credit > 0 ? ` This removes its credit of ${credit.toLocaleString()}.` : "");
}

/** @param {Quota} total @param {number} by @param {string} reason @param {string} key */
const correct = (total, by, reason, key) =>
    request("POST", `corrections/${total.name}`, {}, {...targetOf(total), by, reason, force: true},
            {key: `${key}:${total.period}:${by}`});

/** @param {Quota} quota @param {Quota[]} totals What the reset removes. @param {string} key */
async function reset(quota, totals, key) {
    const correctable = may("correct", quota.name) ? totals.filter(total => total.amount !== 0) : [];

    // Credit is removed by a correction, so that Activity and the bill show it, and it can be undone later.
    for (const total of correctable.filter(each => each.amount < 0))
        await correct(total, -total.amount, "reset", key);
    notifyWritten(`Reset ${describe(quota)}.`, await request("DELETE", writePath("quotas", quota.name), {of: quota.of})
        .then(result => creditIn(correctable) > 0 ? {status: result.status} : result),
                  `Nothing was reset: ${describe(quota)} has no total.`);
    if (correctable.length > 0)
        offerUndo(async () => {
            let result;
            for (const total of correctable)
                result = await correct(total, total.amount, total.amount < 0 ? "undo" : "undo of a reset", key);
            notifyWritten(`Undone: ${describe(quota)} has its total again.`, result);
        });
}

/** @param {Quota} quota The row on which the user has clicked. Its key may have totals in other periods. */
export function confirmReset(quota) {
    const key = newIdempotencyKey(), text = $("#confirm-text");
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
        await reset(quota, totals, key);
    });
    readTotals(quota).then(show, () => {}); // Submitting reads them again, and reports a failure.
}
