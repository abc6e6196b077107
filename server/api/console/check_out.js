// Checks a guest out: shows the statement of their stay and their balance, and then resets that balance.
import {may, mayHistory} from "./api.js";
import {element, plural, viewUrl} from "./dom.js";
import {confirmReset} from "./quota_reset.js";
import {CALLS_QUOTA, MINUTES_QUOTA, PREPAID_QUOTA} from "./quota_totals.js";
import {fetchStatement, statementSheet} from "./statement_sheet.js";
import {findUndone, isReset, readChanges} from "./undo.js";

/** @typedef {import("./usage.js").Quota} Quota @typedef {import("./activity_rows.js").LogEvent} LogEvent */

/**
 * Returns the balance that a guest pays for: prepaid credit, or else minutes, even if they have no maximum.
 * A room has no balance in a new month, but its stay may have calls in the last one.
 * @param {import("./phone.js").Balance[]} balances @param {{name: string, period: string} | null} topUp
 */
export function billedBalance(balances, topUp) {
    const target = topUp && balances.find(each => each.name === topUp.name && each.period === topUp.period);

    return target && (target.prepaid || target.name === MINUTES_QUOTA) ? target
        : balances.find(each => each.name === MINUTES_QUOTA) || target || {name: MINUTES_QUOTA, period: "per=month"};
}

/** @param {{name: string}} quota */
export const mayCheckOut = ({name}) => may("write", name) && mayHistory(name);

/**
 * Returns the check-out or reset that ended the previous stay.
 * @param {LogEvent[]} changes Newest first.
 */
function findCheckOut(changes) {
    const undone = findUndone(changes);

    return changes.find(each => each.op === "reset" || (isReset(each.text || "") && !undone.has(each)));
}

/**
 * A stay begins at the room's last check-out. A prepaid guest's calls also count as minutes, so the check-out after
 * them ends a stay in both quotas. A later reset of credit, as after a mistaken top-up, does not.
 * @param {Quota} quota
 */
async function startOfStay({name, of}) {
    const previous = findCheckOut(await readChanges({kind: "quota", name, of}, read => Boolean(findCheckOut(read))));
    const after = previous ? String(previous.time_ms) : "start";

    if (name !== MINUTES_QUOTA || !mayHistory(PREPAID_QUOTA))
        return after;
    const {rows} = await fetchStatement({of, name: PREPAID_QUOTA, after});
    const lastCall = rows.findLast(row => row.type === "call");
    const prepaid = lastCall && rows.find(row => row.time_ms >= lastCall.time_ms &&
                                                 (row.type === "reset" || isReset(row.text || "")));
    return prepaid ? String(prepaid.time_ms) : after;
}

/** @param {string} billed A quota's name. @param {import("./phone.js").Balance[]} balances */
function carriedOverText(billed, balances) {
    const used = balances.filter(({name, amount, max}) =>
        name !== billed && [MINUTES_QUOTA, CALLS_QUOTA].includes(name) && max > 0 && amount > 0);

    return used.length === 0 ? "" : "The next guest shares this month's allowance: " +
        `${used.map(({name, amount, max}) => `${amount} of ${max} used in ${name}`).join(", and ")}. ` +
        "To give them all of it, top it up under Balances.";
}

/** @param {Quota} quota @param {number} calls Those in progress. @param {import("./phone.js").Balance[]} balances */
export async function confirmCheckOut(quota, calls, balances) {
    const {name, of, period} = quota, page = location.hash;
    const choice = {of, name, period, after: await startOfStay(quota)};
    const details = element("div", {});
    const remark = calls === 0
        ? element("p", {className: "hint"}, "The page keeps this statement, to print or download.")
        : element("p", {className: "banner"}, `The phone has ${plural(calls, "call")} in progress. A call is counted ` +
                                              "when it ends, so wait until then, or the next guest pays for it.");
    const advice = period === "none" ? ""
        : element("p", {}, "Bill the statement's total. The balance below covers only the current period.");
    const carriedOver = element("p", {className: "banner"}, carriedOverText(name, balances));
    const updateDetails = async () =>
        details.replaceChildren(statementSheet(await fetchStatement(choice), choice), advice, carriedOver, remark);

    await updateDetails();
    if (location.hash !== page)
        return;
    location.replace(viewUrl("phone", choice));
    confirmReset(quota, {verb: "Check out", noun: of, done: "Checked out", reason: "check-out",
                         atZero: "The next stay begins now.", details, updateDetails});
}
