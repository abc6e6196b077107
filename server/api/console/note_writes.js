// Conditional writes of notes. A write succeeds only while the note is in the state that the user has seen, so that a
// colleague's change is not lost.
import {ApiError, batches, may, newOperationKey, problemType, request, writePath} from "./api.js";
import {plural} from "./dom.js";
import {isInState, isSameState, readStates, stateOf, stateText} from "./note_state.js";

/**
 * @typedef {import("./note_state.js").State} State
 * @typedef {import("./api.js").Note} Note
 * @typedef {State & {hasAnyExpiry?: boolean}} Expected `hasAnyExpiry` is for a page that does not show the expiry.
 * @typedef {import("./api.js").Item & {from: State[], to: State}} Update It applies to a note in any state of `from`.
 */

/** @type {Note | undefined} The latest note whose write has failed with an unknown outcome. */
let unconfirmed;

/**
 * Returns the options of a conditional write. JSON cannot express a value that is not UTF-8, so the node cannot
 * compare one.
 * @param {Expected} state
 */
const conditionOf = state => !state ? {if: ""}
    : state.value_hex ? {} : {if: state.value, if_ends_ms: state.hasAnyExpiry ? undefined : state.ends_ms || 0};

/** Returns true if a write that has failed with this error may have been applied. @param {ApiError} error */
export const isUncertain = ({problem}) => (problem.tally_status || "UNKNOWN") === "UNKNOWN";

/** Returns null if the note is not in the expected state. @param {Note} note @param {Expected} expected */
function tryPut(note, expected) {
    const {name, of, value, ends_ms} = note, condition = may("read", name) ? conditionOf(expected) : {};

    return request("PUT", writePath("notes", name), {}, {of, value, ends_ms, ...condition}).catch(error => {
        if (problemType(error) === "value_mismatch")
            return null;
        if (isUncertain(error))
            unconfirmed = note;
        throw error;
    });
}

/** Returns true if the stored state comes from an earlier attempt. @param {Note} note @param {State} stored */
const isOwnWrite = ({name, of}, stored) => Boolean(unconfirmed) && unconfirmed.name === name &&
    unconfirmed.of === of && isSameState(stored, stateOf(unconfirmed.value, unconfirmed.ends_ms));

/**
 * Stores a note, or deletes it if the value is empty, unless someone else has changed it. A token that may not read
 * the note cannot check that.
 * @param {Note} note @param {Expected} expected
 * @returns {Promise<any>} After a conflict, the error's `problem.stored` has the note's state.
 */
export async function putNote(note, expected) {
    let result = expected && expected.value_hex ? null : await tryPut(note, expected);

    if (!result) {
        const [stored] = await readStates(note.name, [note]);

        if (isInState(stored, expected) || isOwnWrite(note, stored))
            result = await tryPut(note, stored);
        else if (!stored && !note.value)
            result = {status: "FINAL", found: false};
        else if (expected && isSameState(stored, stateOf(note.value, note.ends_ms)))
            result = await tryPut(note, stored);
        if (!result)
            throw new ApiError(`Not ${note.value ? "saved" : "deleted"}: ${
                !stored ? "someone else has deleted this"
                : expected ? `someone else has changed this to ${stateText(stored)}`
                : `this note already exists, with the value ${stateText(stored)}`}.`, {stored});
    }
    unconfirmed = undefined;
    return result;
}

/** Returns true for an error of putNote() that has the stored state. @param {unknown} error */
export const isConflict = error => error instanceof ApiError && "stored" in error.problem;

/**
 * Returns the warnings for notifyWritten() that name the notes which an action has left alone.
 * @param {import("./api.js").Item[]} notes @param {string} noun @param {string} reason
 */
export const keptWarnings = (notes, noun = "note", reason = "had changed since") => notes.length === 0 ? []
    : [{message: `Kept ${plural(notes.length, noun)} that ${reason}: ${
        notes.map(note => note.of || note.name).join(", ")}`}];

/** Updates many notes as one operation, and skips those that have changed. After an error, run() continues. */
export class BulkUpdate {
    /** @param {Update[]} updates At most one for each note. @param {"undo"} [kind] */
    constructor(updates, kind) {
        const names = new Set(updates.map(update => update.name));

        // An update's JSON is longer than that of its write, so each batch fits into a request.
        this.batches = [...names].flatMap(name => [...batches(updates.filter(update => update.name === name))]);
        /** @type {Set<Update>} The updates of the first batch that have been sent, in any attempt. */
        this.sent = new Set();
        /** Counts the notes that run() has changed. Those that were already in their new state are not included. */
        this.written = 0;
        /** @type {(Update & {stored: State})[]} The updates that were skipped. */
        this.kept = [];
        this.status = "FINAL";
        this.operation = newOperationKey(kind);
    }

    /** Returns false if a note has changed since it was read. @param {string} name @param {object[]} notes */
    async write(name, notes) {
        const {operation} = this;
        const response = await request("POST", writePath("notes", name), {}, {notes}, {operation}).catch(error => {
            const {results} = error.problem;

            if (!results || results.some((/** @type {any} */ each) => each.error && each.type !== "value_mismatch"))
                throw error;
            return error.problem;
        });

        if ((response.results || [response]).some((/** @type {any} */ each) => each.status === "PROVISIONAL"))
            this.status = "PROVISIONAL";
        return !response.results;
    }

    /** Reading first tells a note that a lost attempt has updated from one that needed no update. */
    async runBatch() {
        const [batch] = this.batches, [{name}] = batch;
        let stored = await readStates(name, batch);
        const due = new Map(batch.map((update, i) => [update, stored[i]]).filter(([{from, to}, state]) =>
            !isInState(state, to) && from.some((/** @type {State} */ each) => isInState(state, each))));
        const notes = [...due].map(([{of, to}, state]) =>
            ({of, value: to ? to.value : "", ends_ms: to ? to.ends_ms : undefined, ...conditionOf(state)}));

        due.forEach((_, update) => this.sent.add(update));
        stored = notes.length === 0 || await this.write(name, notes)
            ? batch.map((update, i) => due.has(update) ? update.to : stored[i]) : await readStates(name, batch);
        batch.forEach((update, i) => {
            if (!isInState(stored[i], update.to))
                this.kept.push({...update, stored: stored[i]});
            else if (this.sent.has(update))
                this.written++;
        });
        this.sent.clear();
        this.batches.shift();
    }

    /** @param {() => void} onBatch Called before each batch. It stops the run by throwing. */
    async run(onBatch = () => {}) {
        while (this.batches.length > 0) {
            onBatch();
            await this.runBatch();
        }
    }
}
