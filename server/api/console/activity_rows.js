// The rows of the Activity page, with the buttons that undo a change.
import {HISTORY_TIMEOUT_MS, may, request} from "./api.js";
import {readCounter} from "./corrections.js";
import {isCredit} from "./credit.js";
import {$, confirmAction, describe, element, formatTime, historyLink, notify, onClick, periodText, phoneLink,
        rowButton, setText, warn} from "./dom.js";
import {labelElement} from "./labels.js";
import {CALLS_QUOTA, MINUTES_QUOTA, UNITS, balanceText, readKey} from "./quota_totals.js";
import {canRestore, confirmRestore, previousContent} from "./restore.js";
import {isCheckOut, isInEffect, isReset, isReversal, isUndoneInLog, notifyAlreadyUndone, previewReversal,
        undoCorrections, undoesReset} from "./undo.js";

/**
 * @typedef {{changes: number, deletions: number, last_ms: number, before: string}} Run
 * @typedef {{time_ms: number, node?: string, kind: string, op: string, name: string, of?: string, period?: string,
 *            amount?: number, text?: string, ends_ms?: number, id: string,
 *            by?: string, operation?: string, operation_kind?: string,
 *            previous?: import("./restore.js").Previous, previous_unknown?: boolean, run?: Run,
 *            fraud_lock?: boolean, label?: string, phone_change?: import("./activity_phones.js").PhoneChange}} LogEvent
 */

/** @type {Record<string, string>} */
const VERBS = {count: "Counted", correct: "Corrected by", withdraw: "Count withdrawn:", reset: "Reset",
               retire: "Hidden", show: "Shown again", acquire: "Call began", release: "Call ended", remember: "Set to",
               forget: "Deleted", close: "Closed"};
const ROUTINE = ["count", "withdraw", "acquire", "release"]; // These never have an author.

/** Describes the total before and after a correction is undone, and returns its revision. @param {LogEvent} event */
async function previewUndo(event) {
    const {kind, name, period, amount} = event;

    if (kind === "counter") {
        const {total, revision} = await readCounter(name), after = total - BigInt(amount);
        return {revision, text: `${name} is ${total.toLocaleString()}. Afterwards it is ${after.toLocaleString()}.`};
    }
    const {totals, revision} = await readKey(event);
    const quota = totals.find(total => total.period === period) || {name, period, amount: 0};
    const payment = await previewReversal(event);
    // The node knows the units of only the rules' quotas.
    return {revision, debt: payment ? payment.debt : undefined,
            text: payment && name in UNITS ? payment.text : `${describe(event)} has ` +
                `${balanceText(quota.amount, quota)}. Afterwards it has ${balanceText(quota.amount - amount, quota)}.`};
}

export const undoneMark = () => element("small", {}, "Undone");

/** @param {LogEvent} event @param {HTMLElement} button */
async function confirmUndo(event, button) {
    if (await isUndoneInLog(event)) {
        button.replaceWith(undoneMark());
        return notifyAlreadyUndone();
    }
    const shown = await previewUndo(event);

    confirmAction("Undo", "this correction", shown.text, async () => {
        const current = await previewUndo(event), isCorrected = current.revision !== shown.revision;

        if (!isCorrected && (shown.debt || !current.debt))
            return undoCorrections([{...event, force: Boolean(shown.debt)}],
                                   () => `Undid the correction of ${describe(event)}.`);
        if (await isUndoneInLog(event))
            return notifyAlreadyUndone();
        // The dialog may have been opened for another item meanwhile.
        if ($("#confirm-text").textContent === shown.text) {
            setText($("#confirm-text"), Object.assign(shown, current).text);
            $("#confirm-details").replaceChildren(shown.debt || "");
        }
        throw new Error(`Nothing was undone: ${isCorrected
            ? "someone else has corrected this total, or the node has restarted" : "a call has used this credit"}. ` +
                        "Check it, and click Undo again.");
    }, shown.debt);
}

/** Searches the whole log for a previous value that is older than the page's period. @param {LogEvent} event */
async function restoreOlderValue(event) {
    const {name, of, id, time_ms: timeMs} = event;
    const [since, until] = [timeMs, timeMs + 1].map(ms => new Date(ms).toISOString());
    const {events} = await request("GET", "events", {kind: "note", name, of, since, until, previous: true}, undefined,
                                   {timeoutMs: HISTORY_TIMEOUT_MS});
    const found = events.find((/** @type {LogEvent} */ each) => each.id === id && each.of === of);

    if (found && canRestore(found))
        confirmRestore(found);
    else
        notify(`The log has no other value of ${describe(event)} to restore.`);
}

/** @param {LogEvent} event @param {boolean} isUndone */
function actionOf(event, isUndone) {
    if (event.previous_unknown && may("write", event.name)) {
        const restore = rowButton("Restore", event, () => {});
        onClick(restore, () => restoreOlderValue(event));
        return restore;
    }
    if (event.kind === "note" && canRestore(event) && may("write", event.name))
        return rowButton("Restore", event, () => confirmRestore(event));
    if (isUndone)
        return undoneMark();
    // A check-out is undone as a whole, in its own row. One of its corrections alone would go to the next guest.
    if (event.op !== "correct" || !isInEffect(event) || !may("correct", event.name) || isCheckOut(event.text || ""))
        return "";
    const button = rowButton("Undo", event, () => {});
    // A refusal stays until it is dismissed, and withdraws the Undo of another message.
    onClick(button, () => confirmUndo(event, button).catch(error => {
        notify("");
        warn(error.message);
    }));
    return button;
}

/**
 * Returns what to call a correction that lowers a quota's total, and one that raises it.
 * @param {LogEvent} event @param {LogEvent[]} listed
 */
function correctionVerbs(event, listed) {
    const {name, period, text = ""} = event;
    const isAllowance = [MINUTES_QUOTA, CALLS_QUOTA].includes(name) && period === "per=month";
    const unused = isAllowance ? "unused top-up" : "credit";

    if (isReset(text))
        return ["Reset usage of", `Reset ${unused} of`];
    if (undoesReset(event, listed))
        return [`Restored ${unused} of`, "Restored usage of"];
    return [isReversal(text) ? "Gave back" : isCredit(event) ? "Added credit of" : "Topped up by", "Took back"];
}

/** @param {LogEvent} event @param {LogEvent[]} listed */
function changeText(event, listed) {
    const {kind, op, amount} = event;

    if (kind === "quota" && op === "correct")
        return `${correctionVerbs(event, listed)[amount < 0 ? 0 : 1]} ${Math.abs(amount).toLocaleString()}`;
    return [VERBS[op] || op, amount && amount.toLocaleString([], {signDisplay: op === "count" ? "auto" : "always"})]
        .filter(Boolean).join(" ");
}

/**
 * A local user is marked, because a token may have the same name. The log does not tell a call from an older version.
 * @param {string} [by]
 */
export const authorElement = by => !by ? "author not recorded" : element(
    "bdi", {className: "author"}, `by ${by.replace(/^token:/, "").replace(/^unix:(.*)/, "$1 (local user)")}`);

/** @param {LogEvent} event @param {boolean} isUndone @param {LogEvent[]} listed All events on the page. */
export function eventRow(event, isUndone = false, listed = []) {
    const {time_ms: timeMs, node, by, kind, op, name, of, label, period, text, ends_ms: endsMs} = event;
    const subject = element("bdi", {className: "key"}, name);
    const details = [period ? `${kind} ${periodText(period)}` : kind === "note" && of ? "list" : kind,
                     node && `on ${node}`, kind === "note" && endsMs && `expires ${formatTime(endsMs)}`];
    const previous = previousContent(event), was = previous.length > 0 ? element("small", {}, ...previous) : "";

    return element("li", {}, element(
        "div", {className: "event"},
        element("small", {}, formatTime(timeMs, "medium")),
        element("p", {}, kind === "note" || kind === "vote" ? subject : historyLink({kind, name, of, period}, subject),
                of ? " " : "", of ? element("bdi", {}, kind === "quota" ? phoneLink(of) : of) : "",
                label ? " " : "", labelElement(label),
                element("small", {}, details.filter(Boolean).join(", "),
                        ...by || !ROUTINE.includes(op) ? [", ", authorElement(by)] : [])),
        element("p", {className: "change"}, changeText(event, listed), text ? " " : "",
                text ? element(op === "remember" ? "span" : "small", {}, element("bdi", {}, text)) : "",
                was)),
        element("span", {className: "actions"}, actionOf(event, isUndone)));
}
