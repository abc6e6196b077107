// Writes an import's notes, records what that changes, and offers to take it back. Unlike Activity, that does not need
// the right `history`.
import {may, newOperationKey, request} from "./api.js";
import {notify, offerUndo} from "./dom.js";
import {describeKeys, exists, isInState, isSameState, stateOf} from "./note_state.js";
import {Reversals, prepareUndo} from "./restore.js";

/**
 * @typedef {{of?: string, value: string, ends_ms?: number, line?: number}} Write An empty value deletes the note.
 * @typedef {{timeMs: number, stored: import("./import_plan.js").Stored}} Preview When it began, by the node's clock.
 */

const PROGRESS_MS = 60000; // longer than any request
const OFFER_MS = 5 * 60000; // long enough to look through the list
const NOT_WRITTEN = ["ERROR", "DENIED", "UNAVAILABLE"];
const PROGRESS_ITEM = "import progress";

/** Keeps the progress of an unfinished import across a reload or a sign-out. @param {string} text "" at its end. */
export const saveImportProgress = text => sessionStorage.setItem(PROGRESS_ITEM, text);

/** Returns the progress of an import that a reload or a sign-out has interrupted, or "". Returns it only once. */
export function takeImportProgress() {
    const text = sessionStorage.getItem(PROGRESS_ITEM) || "";

    sessionStorage.removeItem(PROGRESS_ITEM);
    return text;
}

/** @param {{key?: string, note?: import("./api.js").Note}} description */
const storedKey = ({key, note}) => (note ? note.of : key) || "";

/** The changes of one dialog, including those of attempts that stopped partway. */
export class ImportJournal {
    constructor() {
        this.reversals = new Reversals();
        this.operation = newOperationKey("import");
        /** @type {Map<string, import("./note_state.js").State[]>} The states that it has sent, by stored key. */
        this.sent = new Map();
    }

    /**
     * Returns true if someone else has changed a note since the preview. The time of a write decides only for the
     * notes that the preview has not read, because the clocks of nodes differ.
     * @param {{key?: string, note?: import("./api.js").Note, written_ms?: number}} now @param {Preview} preview
     */
    hasChanged(now, {timeMs, stored}) {
        const key = storedKey(now), note = now.note || null;

        if ((this.sent.get(key) || []).some(state => isInState(note, state)))
            return false;
        if (stored.notes.has(key))
            return !isInState(note, stored.notes.get(key));
        return exists(note) && (stored.complete || now.written_ms > timeMs);
    }

    /**
     * Splits a batch into the notes to write and those to keep. A token that may not read them keeps none.
     * @param {string} name @param {Write[]} batch @param {Preview} preview
     */
    async check(name, batch, preview) {
        const keys = may("read", name) ? await describeKeys(name, batch) : [];
        const result = {due: /** @type {(Write & {now?: any})[]} */ ([]), kept: /** @type {Write[]} */ ([])};

        batch.forEach((write, i) => {
            const now = keys[i], isKept = now && this.hasChanged(now, preview) &&
                !isSameState(now.note || null, stateOf(write.value, write.ends_ms));

            result[isKept ? "kept" : "due"].push({...write, now});
        });
        return result;
    }

    /**
     * Writes the notes that check() has found due. A token that may not read them records nothing.
     * @param {string} name @param {(Write & {now?: any})[]} due
     */
    write(name, due) {
        const notes = due.map(({of, value, ends_ms}) => ({of, value, ends_ms}));
        /** A write whose outcome is unknown is recorded too. @param {(index: number) => string} statusOf */
        const record = statusOf => due.forEach(({of, value, ends_ms: endsMs, now}, i) => {
            if (!now || NOT_WRITTEN.includes(statusOf(i)))
                return;
            const before = now.note ? stateOf(now.note.value, now.note.ends_ms) : null, after = stateOf(value, endsMs);

            this.sent.set(storedKey(now), [...this.sent.get(storedKey(now)) || [], after]);
            if (!isSameState(before, after))
                this.reversals.add({name, of}, before, after, (statusOf(i) || "UNKNOWN") !== "UNKNOWN");
        });

        return request("POST", `notes/${name}`, {}, {notes}, {operation: this.operation}).then(result => {
            record(() => result.status);
            return result;
        }, error => {
            record(i => error.problem.results ? error.problem.results[i].status : error.problem.tally_status);
            throw error;
        });
    }

    hasChanges() {
        return this.reversals.list().length > 0;
    }

    /** Adds Undo to the current message, if there is anything to undo. */
    offerUndo() {
        const updates = this.reversals.list(), undo = prepareUndo(updates, " of the import");

        if (updates.length > 0)
            offerUndo(() => undo(progress => notify(progress, PROGRESS_MS)), OFFER_MS);
    }
}
