// Checks a guest out: shows the statement of their stay and their balance, and then resets that balance.
import {may, mayHistory} from "./api.js";
import {element, plural, viewUrl} from "./dom.js";
import {confirmReset} from "./quota_reset.js";
import {fetchStatement, statementSheet} from "./statement_sheet.js";
import {findUndone, isReset, readChanges} from "./undo.js";

/** @typedef {import("./usage.js").Quota} Quota @typedef {import("./activity_rows.js").LogEvent} LogEvent */

const MINUTES_QUOTA = "minutes";

/**
 * Returns the balance that a guest pays for: prepaid credit, or else minutes, even if they have no maximum.
 * @param {import("./phone.js").Balance[]} balances @param {{name: string, period: string} | null} topUp
 */
export function billedBalance(balances, topUp) {
    const target = topUp && balances.find(each => each.name === topUp.name && each.period === topUp.period);

    return target && (target.prepaid || target.name === MINUTES_QUOTA) ? target
        : balances.find(each => each.name === MINUTES_QUOTA) || target;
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

/** @param {Quota} quota @param {number} calls Those in progress. */
export async function confirmCheckOut(quota, calls) {
    const {name, of, period} = quota, page = location.hash;
    const previous = findCheckOut(await readChanges({kind: "quota", name, of}, read => Boolean(findCheckOut(read))));
    const choice = {of, name, period, after: previous ? String(previous.time_ms) : "start"};
    const details = element("div", {});
    const remark = calls === 0
        ? element("p", {className: "hint"}, "The page keeps this statement, to print or download.")
        : element("p", {className: "banner"}, `The phone has ${plural(calls, "call")} in progress. A call is counted ` +
                                              "when it ends, so wait until then, or the next guest pays for it.");
    const advice = period === "none" ? ""
        : element("p", {}, "Bill the statement's total. The balance below covers only the current period.");
    const updateDetails = async () =>
        details.replaceChildren(statementSheet(await fetchStatement(choice), choice), advice, remark);

    await updateDetails();
    if (location.hash !== page)
        return;
    location.replace(viewUrl("phone", choice));
    confirmReset(quota, {verb: "Check out", noun: of, done: "Checked out", reason: "check-out",
                         atZero: "The next stay begins now.", details, updateDetails});
}
