// Operations on many notes: counting the notes of each list, exporting them, and deleting a selection or a whole list.
import {ApiError, batches, list, listAll, request, writePath} from "./api.js";
import {downloadForSpreadsheet, spreadsheetCell, spreadsheetCellOfBytes} from "./csv.js";
import {$, confirmAction, notify, notifyWritten, plural, setText, showError} from "./dom.js";

/** @typedef {import("./api.js").Item} Item */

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
 * Deletes the notes, and removes them from the array as it goes, so that a retry continues.
 * @param {Item[]} notes @param {number} total How many there were at first. @param {AbortSignal} signal
 */
async function deleteNotes(notes, total, signal) {
    const progress = () => `Deleted ${(total - notes.length).toLocaleString()} of ${plural(total, "note")}.`;
    let status = "FINAL";

    while (notes.length > 0) {
        const {name} = notes[notes.length - 1], tail = notes.slice(-500).reverse();
        const end = tail.findIndex(note => note.name !== name);
        // An empty value deletes a note.
        const [batch] = batches(tail.slice(0, end < 0 ? tail.length : end).map(({of}) => ({of, value: ""})));

        if (signal.aborted)
            throw new Error(`Stopped. ${progress()}`);
        try {
            const result = await request("POST", writePath("notes", name), {}, {notes: batch});
            status = result.status === "FINAL" ? status : result.status;
        } catch (error) {
            const written = error instanceof ApiError && error.problem.written || 0;
            throw new Error(`Deleted at least ${(total - notes.length + written).toLocaleString()} of ` +
                            `${plural(total, "note")}. ${/** @type {Error} */ (error).message}`);
        }
        notes.splice(-batch.length);
        if (!signal.aborted)
            setText($("#confirm-text"), progress());
    }
    notifyWritten(`Deleted ${plural(total, "note")}.`, {status});
}

/** Returns a signal that is aborted when the confirmation is closed. */
export function untilClosed() {
    const controller = new AbortController(), dialog = $("#confirm");
    // The event is delivered late, and may belong to the dialog's previous use.
    const onClose = () => dialog.open || controller.abort();

    dialog.addEventListener("close", onClose, {signal: controller.signal});
    return controller.signal;
}

/** @param {Item[]} notes */
export function confirmDeleteSelection(notes) {
    const names = [...new Set(notes.map(note => note.name))], total = notes.length, signal = untilClosed();

    confirmAction("Delete", plural(total, "note"),
                  `The selected notes of ${names.length > 3 ? plural(names.length, "list") : names.join(", ")} ` +
                  `will be deleted on all nodes. ${RESTORE_HINT}`, () => deleteNotes(notes, total, signal));
}

/** Reads the list first, and deletes exactly the notes that the confirmation has counted. @param {string} name */
export async function confirmDeleteList(name) {
    const signal = untilClosed();
    let notes = /** @type {Item[]} */ ([]), total = 0;

    confirmAction("Delete", name, "Counting its notes…", () => deleteNotes(notes, total, signal));
    $("#confirm-submit").disabled = true;
    try {
        notes = await listAll("notes", {name}, signal);
        total = notes.length;
        setText($("#confirm-title"), `Delete ${plural(total, "note")}?`);
        setText($("#confirm-text"), `The whole list ${name} will be deleted on all nodes, including notes that a ` +
                                    `search hides. ${RESTORE_HINT} Export the list to keep a copy.`);
        $("#confirm-submit").disabled = total === 0;
    } catch (error) {
        if (!signal.aborted)
            showError($("#confirm"), error);
    }
}
