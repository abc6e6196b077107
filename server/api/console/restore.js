// Undoes changes to notes. A note is restored only while it has the value that the change left, so that a colleague's
// later work is not lost.
import {ApiError, batches, nodeTimeMs, putNote, remaining, request, writePath} from "./api.js";
import {$, confirmAction, describe, formatTime, notify, notifyWritten, offerUndo, plural, setText} from "./dom.js";
import {untilClosed} from "./lists.js";

/**
 * @typedef {{text: string, ends_ms?: number}} Previous
 * @typedef {import("./api.js").Item & {text?: string, previous?: Previous}} Change `text` is the value that it stored.
 */

const EXPIRY_MARGIN_MS = 5000;
const KEYS_NAMED = 3; // from each end of a run, in a confirmation

/** @param {Change} change */
const changedValue = ({text, previous}) => Boolean(previous) && previous.text !== text;

/** @param {Previous} previous */
const isUnexpired = previous => (previous.ends_ms || Infinity) > nodeTimeMs() + EXPIRY_MARGIN_MS;

/** @param {Change} change */
export const canRestore = change => changedValue(change) && isUnexpired(change.previous);

/** Returns the write that reverses a change. Without a value to restore, it deletes. @param {Change} change */
export const reversalOf = ({of, text = "", previous}) => previous && isUnexpired(previous)
    ? {of, if: text, value: previous.text, for: remaining(previous.ends_ms)} : {of, if: text, value: ""};

/** @param {Change} change @param {string} expected */
async function restore({name, of, previous}, expected) {
    notifyWritten(`Restored ${describe({name, of})}.`,
                  await putNote({name, of, value: previous.text, for: remaining(previous.ends_ms)}, expected));
}

/** Offers to undo a change that was just made. @param {import("./api.js").Note} note Before it. @param {string} text */
export const offerRestore = ({name, of, value, ends_ms}, text) =>
    offerUndo(() => restore({name, of, previous: {text: value, ends_ms}}, text));

/** @param {Change} change */
export function confirmRestore(change) {
    const {text, ends_ms: endsMs} = change.previous;
    let expected = change.text || "";

    confirmAction("Restore", describe(change),
                  `Its value will be “${text}” again${endsMs ? `, until ${formatTime(endsMs)}` : ""}.`,
                  () => restore(change, expected).catch(error => {
                      if (!(error instanceof ApiError && "stored" in error.problem))
                          throw error;
                      expected = error.problem.stored;
                      const fate = expected ? `set to “${expected}”` : "deleted";
                      throw new Error(`Not restored: it has since been ${fate}. Click Restore again to overwrite it.`);
                  }));
}

/**
 * Returns the number of notes that were written. The others have changed since.
 * @param {string} name @param {object[]} notes
 */
export async function writeUnlessChanged(name, notes) {
    try {
        return (await request("POST", writePath("notes", name), {}, {notes})).written;
    } catch (error) {
        const {results, written} = error instanceof ApiError ? error.problem : {};
        if (!results || results.some((/** @type {any} */ result) => result.error && result.type !== "value_mismatch"))
            throw error;
        return written;
    }
}

/**
 * Returns the number of changes that were reversed.
 * @param {string} name @param {Change[]} changes @param {string} doing Such as "restoring". @param {AbortSignal} signal
 */
async function reverseAll(name, changes, doing, signal) {
    let written = 0;

    for (const batch of batches(changes.map(reversalOf))) {
        if (signal.aborted)
            throw new Error(`Stopped after ${doing} ${plural(written, "note")}.`);
        written += await writeUnlessChanged(name, batch);
    }
    return written;
}

/**
 * Deletes the notes that a run of changes has set, and for which the log has no earlier value.
 * @param {string} name @param {AsyncGenerator<Change>} changes Newest first.
 */
export async function confirmDeleteAdded(name, changes) {
    /** @type {Map<string | undefined, Change>} Each note's values after and before the run. */
    const notes = new Map();

    for await (const change of changes)
        notes.set(change.of, {...notes.get(change.of) || change, previous: change.previous});
    const added = [...notes.values()].filter(note => note.text && !note.previous).reverse();
    if (added.length === 0)
        return notify("These changes added no notes.");
    const signal = untilClosed(), keys = added.map(note => note.of);
    // The log does not distinguish an import from the edits just before and after it, so both ends are named.
    const named = keys.length > 2 * KEYS_NAMED ? [...keys.slice(0, KEYS_NAMED), "…", ...keys.slice(-KEYS_NAMED)] : keys;

    confirmAction("Delete", `${plural(added.length, "note")} from ${name}`,
                  `The changes in this row set ${named.join(", ")}. They include any edits made within a minute of ` +
                  "an import. Their earlier values are unknown: the notes were either new, or older than the log. " +
                  "Notes that changed after this row stay.",
                  async () => {
        const deleted = await reverseAll(name, added, "deleting", signal), changed = added.length - deleted;

        notifyWritten(`Deleted ${plural(deleted, "note")}.` +
                      (changed > 0 ? ` ${plural(changed, "note")} had changed since.` : ""), {status: "FINAL"});
    });
}

/**
 * Restores the notes that a run of changes has deleted or replaced. A retry skips those that are done.
 * @param {string} name @param {(signal: AbortSignal) => AsyncGenerator<Change>} readChanges Yields them, newest first.
 */
export function confirmRestoreAll(name, readChanges) {
    const signal = untilClosed();

    confirmAction("Restore", `the notes of ${name}`,
                  "The notes that were deleted or replaced get their previous values back, if the log has them. " +
                  "Notes that were added, or that have changed since, stay as they are.", async () => {
        /** @type {Map<string | undefined, Change>} The latest value of each note, and the last other one. */
        const notes = new Map();

        for await (const change of readChanges(signal)) {
            const latest = notes.get(change.of) || change;

            notes.set(change.of, changedValue(latest) ? latest : {...latest, previous: change.previous});
            setText($("#confirm-text"), `Looking up ${plural(notes.size, "note")}…`);
        }
        const wanted = [...notes.values()].filter(canRestore);
        const written = await reverseAll(name, wanted, "restoring", signal);
        const changed = wanted.length - written, others = notes.size - wanted.length;
        notifyWritten([`Restored ${plural(written, "note")}.`,
                       changed > 0 && `${plural(changed, "note")} had changed since.`,
                       others > 0 && `${plural(others, "note")} had no previous value to restore.`,
        ].filter(Boolean).join(" "), {status: "FINAL"});
    });
}
