// Says which amounts of a bill are estimated, and which have changed since they were billed.
import {formatTime, plural} from "./dom.js";
import {chargeText} from "./money.js";

/**
 * @typedef {import("./money.js").Charged & {to_bill: number}} Amount
 * @typedef {{of?: string, label?: string, until_ms: number, billed: Amount, now: Amount}} ChangedCheckOut
 * @typedef {{minutes: number, last_report_ms: number}} Late
 */

const CHANGES_SHOWN = 10;

/** @param {{estimated?: number}[]} rows */
export function estimatedText(rows) {
    const minutes = rows.reduce((sum, row) => sum + (row.estimated || 0), 0);

    return minutes === 0 ? "" : `${plural(minutes, "minute")} ${minutes === 1 ? "is" : "are"} estimated, because ` +
        "Asterisk has not reported every call.";
}

/** @param {Late} [late] */
export const lateText = late => !late ? ""
    : `The previous bill has ${plural(late.minutes, "minute")} that arrived after its end. Print it again if it is ` +
      `from before ${formatTime(late.last_report_ms)}.`;

/** @param {Amount} amount */
const amountText = amount => plural(amount.to_bill, "minute") + (amount.currency ? `, or ${chargeText(amount)}` : "");

/** @param {ChangedCheckOut} change */
export const changeText = ({of, label, until_ms: untilMs, billed, now}) =>
    `The check-out of ${of}${label ? ` (${label})` : ""} on ${formatTime(untilMs)} billed ${amountText(billed)}, ` +
    `but its calls now come to ${amountText(now)}` +
    (now.to_bill > billed.to_bill ? `: ${plural(now.to_bill - billed.to_bill, "minute")} not collected.` : ".");

/** Returns a line for each check-out. @param {ChangedCheckOut[]} changes */
export const changesText = changes => [
    ...changes.slice(0, CHANGES_SHOWN).map(changeText),
    ...changes.length > CHANGES_SHOWN
        ? [`The bill's download has ${plural(changes.length - CHANGES_SHOWN, "more such check-out")}.`] : [],
].join("\n");
