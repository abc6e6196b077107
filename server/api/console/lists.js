// Operations on many notes: counting the notes of each list, exporting them, and deleting a selection or a whole list.
import {list, listAll} from "./api.js";
import {downloadForSpreadsheet, spreadsheetCell, spreadsheetCellOfBytes} from "./csv.js";
import {$, confirmAction, notify, notifyWritten, plural, setText, showError} from "./dom.js";
import {BulkUpdate, keptWarnings} from "./note_writes.js";

/** @typedef {import("./api.js").Note} Note */

const PROGRESS_NOTES = 10000; // interval between reports of progress
const RESTORE_HINT = "Activity can restore only the values that are still in the log.";

/**
 * Returns the number of notes of each name. The node has to scan them all.
 * @param {string} name A single name to count, or "". @param {AbortSignal} signal
 */
export async function countNotes(name, signal) {
    /** @type {Map<string, number>} */
    const sizes = new Map();

    for await (const part of list("lists", {name}, signal))
        sizes.set(part.name, (sizes.get(part.name) || 0) + part.notes);
    return sizes;
}

/** Downloads notes in a format that the console and tallyctl import. @param {string} name A list, or "" for all. */
export async function exportNotes(name) {
    const rows = [["note", "of", "value", "until"].join("\t")];

    for await (const note of list("notes", {name}, new AbortController().signal)) {
        const value = note.value_hex ? spreadsheetCellOfBytes(note.value_hex) : spreadsheetCell(note.value);
        const until = note.ends_ms ? new Date(note.ends_ms).toISOString() : "";

        if (rows.length % PROGRESS_NOTES === 0)
            notify(`Exporting: ${plural(rows.length, "note")} so far…`);
        rows.push([spreadsheetCell(note.name), spreadsheetCell(note.of || ""), value, until].join("\t"));
    }
    downloadForSpreadsheet(name || "notes", rows);
    notify(`Exported ${plural(rows.length - 1, "note")}.`);
}

/**
 * Returns the function that deletes these notes, except for those that have changed. Its next call continues.
 * @param {Note[]} notes @param {AbortSignal} signal
 */
function prepareDeletion(notes, signal) {
    const bulk = new BulkUpdate(notes.map(({name, of, value, ends_ms}) =>
        ({name, of, from: [{value, ends_ms}], to: null})));
    const progress = () => `${bulk.written.toLocaleString()} of ${plural(notes.length, "note")}.`;

    return async () => {
        await bulk.run(() => {
            signal.throwIfAborted();
            if (bulk.written > 0)
                setText($("#confirm-text"), `Deleted ${progress()}`);
        }).catch(error => {
            throw new Error(error === signal.reason ? `Stopped. Deleted ${progress()}`
                : `Deleted at least ${progress()} ${error.message}`);
        });
        notifyWritten(`Deleted ${plural(bulk.written, "note")}.`,
                      {status: bulk.status, warnings: keptWarnings(bulk.kept)});
    };
}

/** Returns a signal that is aborted when the confirmation is closed. */
export function untilClosed() {
    const controller = new AbortController(), dialog = $("#confirm");
    // The event is delivered late, and may belong to the dialog's previous use.
    const onClose = () => dialog.open || controller.abort();

    dialog.addEventListener("close", onClose, {signal: controller.signal});
    return controller.signal;
}

/** @param {Note[]} notes */
export function confirmDeleteSelection(notes) {
    const names = [...new Set(notes.map(note => note.name))], total = notes.length, signal = untilClosed();

    confirmAction("Delete", plural(total, "note"),
                  `The selected notes of ${names.length > 3 ? plural(names.length, "list") : names.join(", ")} ` +
                  `will be deleted on all nodes. ${RESTORE_HINT}`, prepareDeletion(notes, signal));
}

/** Reads the list first, and deletes exactly the notes that the confirmation has counted. @param {string} name */
export async function confirmDeleteList(name) {
    const signal = untilClosed();
    let deleteNotes = prepareDeletion([], signal);

    confirmAction("Delete", name, "Counting its notes…", () => deleteNotes());
    $("#confirm-submit").disabled = true;
    try {
        const notes = await listAll("notes", {name}, signal), total = notes.length;

        deleteNotes = prepareDeletion(notes, signal);
        setText($("#confirm-title"), `Delete ${plural(total, "note")}?`);
        setText($("#confirm-text"), `The whole list ${name} will be deleted on all nodes, including notes that a ` +
                                    `search hides. ${RESTORE_HINT} Export the list to keep a copy.`);
        $("#confirm-submit").disabled = total === 0;
    } catch (error) {
        if (!signal.aborted)
            showError($("#confirm"), error);
    }
}
