// Undoes changes to notes. A note gets its earlier value and expiry time back, but only while it is in the state that
// the change left, so that a colleague's later work is not lost.
import {sentence} from "./api.js";
import {$, confirmAction, describe, element, notifyWritten, offerUndo, plural, setText, showError} from "./dom.js";
import {LABELS_LIST} from "./labels.js";
import {untilClosed} from "./lists.js";
import {exists, isInState, isSameState, stateOf, stateText, untilText} from "./note_state.js";
import {BulkUpdate, keptWarnings} from "./note_writes.js";

/**
 * @typedef {import("./note_state.js").State} State
 * @typedef {import("./note_writes.js").Update} Update
 * @typedef {import("./activity_rows.js").LogEvent} LogEvent
 * @typedef {{text: string, ends_ms?: number}} Previous
 */

const KEYS_NAMED = 3; // from each end of a list of keys

/** The updates that reverse a sequence of changes. An update's `to` is undefined if that state is unknown. */
export class Reversals {
    constructor() {
        /** @type {Map<string, Update>} By name and key. */
        this.updates = new Map();
    }

    /**
     * Adds the next change. If someone else has changed the note since its last one, the undo returns to their state.
     * @param {import("./api.js").Item} note @param {State | undefined} before @param {State} after
     * @param {boolean} isCertain False if the change may not have been applied.
     */
    add({name, of}, before, after, isCertain = true) {
        const id = JSON.stringify([name, of]), last = this.updates.get(id);
        const continues = last && before !== undefined && last.from.some(state => isInState(before, state));

        this.updates.set(id, {name, of, from: isCertain ? [after] : [after, before], to: continues ? last.to : before});
    }

    /** Returns the updates that have an effect, in the order of the changes. */
    list() {
        return [...this.updates.values()].filter(({from, to}) => from.some(state => !isSameState(state, to)));
    }
}

/**
 * Returns the function that applies these updates, last first, and reports what it did. It is safe to call again.
 * @param {Update[]} updates @param {string} origin Such as " of the import".
 * @returns {(onProgress: (text: string) => void) => Promise<void>} `onProgress` stops the undo by throwing.
 */
export function prepareUndo(updates, origin = "") {
    const bulk = new BulkUpdate([...updates].reverse(), "undo");
    const noun = updates.every(update => update.name === LABELS_LIST) ? "label" : "note";

    return async onProgress => {
        await bulk.run(() => onProgress(`Took back ${plural(bulk.written, "change")} so far.`));
        notifyWritten(bulk.written > 0 ? `Took back ${plural(bulk.written, "change")}${origin}.`
                          : "There was nothing to take back.",
                      {status: bulk.status, warnings: keptWarnings([...bulk.kept].reverse(), noun)});
    };
}

/**
 * Returns the function that restores one note. After a conflict, its next call overwrites the state that it has named.
 * @param {Update} update @param {string} button The label of the button that calls the function.
 */
function prepareRestore(update, button) {
    let bulk = new BulkUpdate([update]);

    return () => bulk.run().then(() => {
        if (bulk.kept.length === 0)
            return notifyWritten(bulk.written > 0 ? `Restored ${describe(update)}.`
                : `Nothing was changed: ${describe(update)} is already as it was before.`, bulk);
        const [{stored}] = bulk.kept;

        bulk = new BulkUpdate([{...update, from: [stored]}]);
        throw new Error(`Not restored: it has since been ${stored ? `set to ${stateText(stored)}` : "deleted"}. ` +
                        `Click ${button} again to overwrite it.`);
    });
}

/**
 * Offers to undo a change that was just made.
 * @param {import("./api.js").Item} note @param {State} before @param {State} after
 */
export const offerRestore = ({name, of}, before, after) =>
    offerUndo(prepareRestore({name, of, from: [after], to: before}, "Undo"));

/** Returns the note's state before a logged change, or undefined if it is unknown. @param {LogEvent} event */
const stateBefore = ({previous, previous_unknown: isUnknown}) =>
    isUnknown ? undefined : previous ? stateOf(previous.text, previous.ends_ms) : null;

/** @param {LogEvent} event */
const stateAfter = event => stateOf(event.text, event.ends_ms);

/** @param {LogEvent} event */
export const canRestore = event => exists(stateBefore(event)) && !isSameState(stateBefore(event), stateAfter(event));

/** Returns what a change has replaced, as the content of an element, or nothing. @param {LogEvent} event */
export const previousContent = ({previous, text, ends_ms: endsMs}) =>
    !previous || (previous.text === text && previous.ends_ms === endsMs) ? []
        : ["Was ", element("bdi", {}, previous.text), previous.ends_ms === endsMs ? "" : `, ${untilText(previous)}`];

/** @param {LogEvent} event */
export function confirmRestore(event) {
    const {name, of} = event, to = stateBefore(event);

    confirmAction("Restore", describe(event), `Its value will be “${to.value}” again, ${untilText(to)}.`,
                  prepareRestore({name, of, from: [stateAfter(event)], to}, "Restore"));
}

/** @param {Update[]} updates */
function countAndName(updates) {
    const keys = updates.map(update => update.of);
    const named = keys.length > 2 * KEYS_NAMED ? [...keys.slice(0, KEYS_NAMED), "…", ...keys.slice(-KEYS_NAMED)] : keys;

    return `${plural(keys.length, "note")} (${named.join(", ")})`;
}

/** Says in the confirmation what undoing an operation will do. @param {Update[]} known @param {Update[]} unknown */
function showUndoPlan(known, unknown) {
    const restored = known.filter(({to}) => exists(to)), deleted = known.filter(({to}) => !exists(to));
    const effects = [restored.length > 0 && `restores ${countAndName(restored)}`,
                     deleted.length > 0 && `deletes ${countAndName(deleted)}`].filter(Boolean);

    setText($("#confirm-text"), [
        known.length > 0 ? `This ${effects.join(", and ")}. Notes that have changed since stay as they are.`
            : unknown.length === 0 && "There is nothing to undo: these changes have left every note as it was.",
        unknown.length > 0 && `The log no longer has the earlier state of ${countAndName(unknown)}, which ` +
            "cannot be restored.",
    ].filter(Boolean).join(" "));
    if (unknown.length > 2 * KEYS_NAMED)
        $("#confirm-details").append(element("details", {}, element("summary", {}, "Notes that cannot be restored"),
                                             element("p", {}, unknown.map(update => update.of).join(", "))));
    $("#confirm-submit").disabled = known.length === 0;
}

/**
 * Gives each note that an operation has changed the state that it had before.
 * @param {string} name
 * @param {(signal: AbortSignal) => AsyncGenerator<{events: LogEvent[], warnings?: {message: string}[]}>} readPages
 */
export async function confirmUndoOperation(name, readPages) {
    const signal = untilClosed(), reversals = new Reversals(), remarks = new Set();
    let undo = prepareUndo([]);

    confirmAction("Undo", `these changes to ${name}`, "Reading the log…", () => undo(progress => {
        if (signal.aborted)
            throw new Error(`Stopped. ${progress}`);
    }));
    $("#confirm-submit").disabled = true;
    try {
        for await (const {events, warnings = []} of readPages(signal)) {
            events.forEach(event => reversals.add(event, stateBefore(event), stateAfter(event)));
            warnings.forEach(warning => remarks.add(sentence(warning.message)));
        }
        signal.throwIfAborted();
    } catch (error) {
        if (!signal.aborted)
            showError($("#confirm"), error);
        return;
    }
    $("#confirm-details").append(...[...remarks].map(text => element("p", {className: "banner"}, text)));
    const updates = reversals.list(), known = updates.filter(({to}) => to !== undefined);

    undo = prepareUndo(known);
    showUndoPlan(known, updates.filter(({to}) => to === undefined));
}
