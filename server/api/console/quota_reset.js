// The confirmation that resets a quota. The log does not record what a reset removes, so this module does.
// A reset and its undo together change neither the totals nor the bill: each correction has an opposite one.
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

/** @param {Quota} quota */
const deleteTotals = quota => request("DELETE", writePath("quotas", quota.name), {of: quota.of});

/**
 * Returns the requests that bring back what a reset has removed. Usage is on the bill already, so the correction that
 * restores it needs an opposite one, which a second reset then takes out of the total. That reset also removes what
 * was counted since the first, so this is restored in the same way.
 * @param {Quota} quota @param {Quota[]} removed @param {string} key
 */
async function planUndo(quota, removed, key) {
    const usage = removed.filter(total => total.amount > 0), credit = removed.filter(total => total.amount < 0);
    const sums = /** @type {Map<string, Quota>} */ (new Map());

    for (const total of usage.length > 0 ? [...usage, ...await readTotals(quota)] : [])
        sums.set(total.period, {...total, amount: total.amount + (sums.get(total.period) || {amount: 0}).amount});
    const restored = [...sums.values()].filter(total => total.amount !== 0);

    return [...restored.map(total => () => correct(total, -total.amount, "reset", `${key}:usage`)),
            ...usage.length > 0 ? [() => deleteTotals(quota)] : [],
            ...restored.map(total => () => correct(total, total.amount, "undo", `${key}:usage`)),
            ...credit.map(total => () => correct(total, total.amount, "undo", key))];
}

/** After a failure, Undo continues with the request that failed. @param {Quota} quota @param {Quota[]} removed */
function offerUndoOfReset(quota, removed) {
    const plan = {steps: /** @type {(() => Promise<any>)[] | null} */ (null), status: "FINAL"};

    offerUndo(async () => {
        Object.assign(plan, {steps: plan.steps || await planUndo(quota, removed, newIdempotencyKey())});
        for (; plan.steps.length > 0; plan.steps.shift())
            Object.assign(plan, {status: (await plan.steps[0]()).status});
        notifyWritten(`Undone: ${describe(quota)} has its total again.`, {status: plan.status});
    });
}

/** @param {Quota} quota @param {Quota[]} totals What the reset removes. @param {string} key */
async function reset(quota, totals, key) {
    const correctable = may("correct", quota.name) ? totals.filter(total => total.amount !== 0) : [];

    // Credit is removed by a correction, so that Activity and the bill show it, and it can be undone later.
    for (const total of correctable.filter(each => each.amount < 0))
        await correct(total, -total.amount, "reset", key);
    notifyWritten(`Reset ${describe(quota)}.`, await deleteTotals(quota)
        .then(result => creditIn(correctable) > 0 ? {status: result.status} : result),
                  `Nothing was reset: ${describe(quota)} has no total.`);
    if (correctable.length > 0)
        offerUndoOfReset(quota, correctable);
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
