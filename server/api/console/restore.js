// Undoes changes to notes. A note is restored only while it has the value that the change left, so that a colleague's
// later work is not lost.
import {ApiError, batches, nodeTimeMs, putNote, remaining, request, writePath} from "./api.js";
import {$, confirmAction, describe, formatTime, notifyWritten, offerUndo, plural, setText} from "./dom.js";
import {untilClosed} from "./lists.js";

/**
 * @typedef {{text: string, ends_ms?: number}} Previous
 * @typedef {import("./api.js").Item & {text?: string, previous?: Previous}} Change `text` is the value that it stored.
 */

const EXPIRY_MARGIN_MS = 5000;

/** @param {Change} change */
const changedValue = ({text, previous}) => Boolean(previous) && previous.text !== text;

/** @param {Change} change */
export const canRestore = change =>
    changedValue(change) && (change.previous.ends_ms || Infinity) > nodeTimeMs() + EXPIRY_MARGIN_MS;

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
async function writeUnlessChanged(name, notes) {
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
        let written = 0;

        for await (const change of readChanges(signal)) {
            const latest = notes.get(change.of) || change;

            notes.set(change.of, changedValue(latest) ? latest : {...latest, previous: change.previous});
            setText($("#confirm-text"), `Looking up ${plural(notes.size, "note")}…`);
        }
        const wanted = [...notes.values()].filter(canRestore);
        for (const batch of batches(wanted.map(({of, text = "", previous}) =>
            ({of, if: text, value: previous.text, for: remaining(previous.ends_ms)})))) {
            if (signal.aborted)
                throw new Error(`Stopped after restoring ${plural(written, "note")}.`);
            written += await writeUnlessChanged(name, batch);
        }
        const changed = wanted.length - written, others = notes.size - wanted.length;
        notifyWritten([`Restored ${plural(written, "note")}.`,
                       changed > 0 && `${plural(changed, "note")} had changed since.`,
                       others > 0 && `${plural(others, "note")} had no previous value to restore.`,
        ].filter(Boolean).join(" "), {status: "FINAL"});
    });
}
