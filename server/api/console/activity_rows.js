// The rows of the Activity page, with the buttons that undo a change.
import {may, nodeTimeMs, request} from "./api.js";
import {readCounter} from "./corrections.js";
import {confirmAction, describe, element, formatTime, historyLink, notify, notifyWritten, onClick, periodText,
        rowButton} from "./dom.js";
import {balanceText, readTotals, targetOf} from "./quota_totals.js";
import {canRestore, confirmRestore} from "./restore.js";

/**
 * @typedef {{changes: number, deletions: number, last_ms: number, before: string}} Run
 * @typedef {{time_ms: number, node?: string, kind: string, op: string, name: string, of?: string, period?: string,
 *            amount?: number, text?: string, ends_ms?: number, id: string,
 *            previous?: import("./restore.js").Previous, run?: Run}} LogEvent
 */

/** @type {Record<string, string>} */
const VERBS = {count: "Counted", correct: "Corrected by", withdraw: "Count withdrawn:", reset: "Reset",
               retire: "Hidden", show: "Shown again", acquire: "Call began", release: "Call ended", remember: "Set to",
               forget: "Deleted", close: "Closed"};

/** Returns the reason that marks a correction as the reversal of this one. @param {LogEvent} event */
const undoReason = event => `undo of ${event.id.slice(0, 8)}`;

/** @param {string} text A correction's token and reason. */
const isReversal = text => /: undo\b/.test(text);

/**
 * Returns the corrections that have been reversed. The button in a message does not know its correction's id, so its
 * reversal has the reason "undo", and belongs to the latest correction of the opposite amount.
 * @param {LogEvent[]} events Newest first.
 */
export function findUndone(events) {
    const undone = /** @type {Set<LogEvent>} */ (new Set()), reversals = /** @type {LogEvent[]} */ ([]);
    /** @param {LogEvent} reversal @param {LogEvent} event */
    const reverses = ({name, of, period, amount, text}, event) => text.endsWith(undoReason(event)) ||
        (text.endsWith(": undo") && name === event.name && of === event.of && period === event.period &&
         amount === -event.amount);

    for (const event of events.filter(each => each.op === "correct")) {
        const index = reversals.findIndex(reversal => reverses(reversal, event));

        if (index >= 0) {
            undone.add(event);
            reversals.splice(index, 1);
        }
        if (isReversal(event.text || ""))
            reversals.push(event);
    }
    return undone;
}

/** Returns the totals before and after a correction is taken back. @param {LogEvent} event */
async function undoText(event) {
    const {kind, name, period, amount} = event;

    if (kind === "counter") {
        const {total} = await readCounter(name);
        return `${name} is ${total.toLocaleString()}. Afterwards it is ${(total - BigInt(amount)).toLocaleString()}.`;
    }
    const quota = (await readTotals(event)).find(total => total.period === period) || {name, period, amount: 0};
    return `${describe(event)} has ${balanceText(quota.amount, quota)}. ` +
        `Afterwards it has ${balanceText(quota.amount - amount, quota)}.`;
}

/**
 * The idempotency key is the same in all consoles, so two supervisors undo a correction only once.
 * @param {LogEvent} event
 */
async function confirmUndo(event) {
    const body = {...event.kind === "quota" && targetOf(event), by: -event.amount, reason: undoReason(event)};

    confirmAction("Undo", "this correction", await undoText(event), async () => {
        const result = await request("POST", `corrections/${event.name}`, {}, body, {key: `console:undo:${event.id}`});

        if (result.repeat)
            notify("This correction has been undone.");
        else
            notifyWritten(`Undid the correction of ${describe(event)}.`, {status: result.status});
    });
}

/** @param {LogEvent} event @param {boolean} isUndone */
function actionOf(event, isUndone) {
    // A correction of a quota ends with its period, and undoing it later would change the next one.
    const isInEffect = event.op === "correct" && !(event.ends_ms && event.ends_ms <= nodeTimeMs());

    if (event.kind === "note" && canRestore(event) && may("write", event.name))
        return rowButton("Restore", event, () => confirmRestore(event));
    if (isUndone)
        return element("small", {}, "Undone");
    if (!isInEffect || !may("correct", event.name))
        return "";
    const button = rowButton("Undo", event, () => {});
    onClick(button, () => confirmUndo(event));
    return button;
}

/** @param {LogEvent} event */
function changeText({kind, op, amount, text = ""}) {
    const [lowered, raised] = text.endsWith(": reset") ? ["Reset usage of", "Reset credit of"]
        : isReversal(text) ? ["Undo subtracted", "Undo added"] : ["Topped up by", "Took back"];

    if (kind === "quota" && op === "correct")
        return `${amount < 0 ? lowered : raised} ${Math.abs(amount).toLocaleString()}`;
    return [VERBS[op] || op, amount && amount.toLocaleString([], {signDisplay: op === "count" ? "auto" : "always"})]
        .filter(Boolean).join(" ");
}

/** @param {LogEvent} event @param {boolean} isUndone */
export function eventRow(event, isUndone = false) {
    const {time_ms: timeMs, node, kind, op, name, of, period, text, ends_ms: endsMs, previous} = event;
    const subject = element("bdi", {className: "key"}, name);
    const details = [period ? `${kind} ${periodText(period)}` : kind === "note" && of ? "list" : kind,
                     node && `on ${node}`, kind === "note" && endsMs && `expires ${formatTime(endsMs)}`];
    const was = previous && previous.text !== text
        ? element("small", {}, "Was ", element("bdi", {}, previous.text)) : "";

    return element("li", {}, element(
        "div", {className: "event"},
        element("small", {}, formatTime(timeMs, "medium")),
        element("p", {}, kind === "note" || kind === "vote" ? subject : historyLink({kind, name, of, period}, subject),
                of ? " " : "", of ? element("bdi", {}, of) : "",
                element("small", {}, details.filter(Boolean).join(", "))),
        element("p", {className: "change"}, changeText(event), text ? " " : "",
                text ? element(op === "remember" ? "span" : "small", {}, element("bdi", {}, text)) : "",
                was)),
        element("span", {className: "actions"}, actionOf(event, isUndone)));
}
