// Asks the node for the plan of an import, and carries the plan out in batches.
import {batches, list, listAll, may, request, sentence, writePath} from "./api.js";
import {notifyWritten, plural} from "./dom.js";
import {countEntries, inListTerms} from "./import_terms.js";
import {saveImportProgress} from "./import_undo.js";
import {expiryAfter} from "./note_state.js";
import {isUncertain, keptWarnings} from "./note_writes.js";

/**
 * @typedef {{line: number, text: string}} Line
 * @typedef {{line?: number, of?: string, key?: string, value: string, ends_ms?: number}} Change
 * @typedef {{outcome: string, count: number, text: string, advice: string, examples: Line[]}} Finding
 * @typedef {{lines: string[], notes: Map<string, import("./api.js").Note>, complete: boolean}} Stored The stored
 *     notes of a list, as lines of JSON and by key.
 * @typedef {{message: string, choices: {option: string, value: string}[]}} Question
 * @typedef {object} Plan ImportPlan in openapi.json.
 * @property {{title: string, example: string, use?: string}[]} columns
 * @property {string[]} lists
 * @property {string[]} sheets
 * @property {number} [sheet]
 * @property {Question} [refusal]
 * @property {boolean} [depends_on_stored]
 * @property {string[]} [stored_keys]
 * @property {Finding[]} findings
 * @property {{code: number, keys: number}[]} countries
 * @property {Change[]} notes
 * @property {Line[]} errors
 * @property {Record<string, number>} counts
 * @property {string[]} delete_before
 * @property {string[]} delete_after
 * @property {string} [why_kept]
 */

const BODY_MIB = 96, TIMEOUT_MS = 660000; // The API allows 10 minutes for the upload, and one for the plan.
const STORED_SAMPLE = 10000; // Adding a few notes to a huge list must not download all of it.
const PARALLEL_LOOKUPS = 5;

/** @type {Plan} */
export const EMPTY_PLAN = {columns: [], lists: [], sheets: [], findings: [], countries: [], notes: [], errors: [],
                           counts: {}, delete_before: [], delete_after: []};

/** @param {Plan} plan */
export const countDeletions = plan => plan.delete_before.length + plan.delete_after.length;

/** @param {Plan} plan */
const countSkipped = ({findings, counts}) =>
    findings.reduce((sum, {outcome, count}) => sum + (outcome === "skipped" ? count : 0), counts.refused);

/** @param {object} note */
const storedLine = note => `${JSON.stringify(note, ["of", "value", "value_hex", "ends_ms"])}\n`;

/**
 * Reads the whole list, or else its start. It never reads much more than fits into a request.
 * @param {string} name @param {boolean} all @param {AbortSignal} signal @returns {Promise<Stored>}
 */
export async function readStored(name, all, signal) {
    const lines = /** @type {string[]} */ ([]), notes = new Map();
    let size = 0;

    writePath("imports", name);
    if (!all && !may("read", name))
        return {lines, notes, complete: false};
    for await (const note of list("notes", {name}, signal)) {
        if (all ? size > BODY_MIB * 2 ** 20 : lines.length === STORED_SAMPLE)
            return {lines, notes, complete: false};
        notes.set(note.of || "", note);
        lines.push(storedLine(note));
        size += lines[lines.length - 1].length;
    }
    return {lines, notes, complete: true};
}

/** @param {string} name @param {string[]} keys @param {AbortSignal} signal @returns {Promise<string[]>} */
async function lookUp(name, keys, signal) {
    const notes = [];

    for (let i = 0; i < keys.length; i += PARALLEL_LOOKUPS)
        notes.push(...await Promise.all(keys.slice(i, i + PARALLEL_LOOKUPS)
            .map(of => listAll("notes", {name, of}, signal))));
    return notes.flat().map(storedLine);
}

/**
 * Returns the plan that the whole stored list gives. If `stored` is only its start, this reads the notes that the
 * plan depends on: one by one if they are few, and otherwise the whole list.
 * @param {string} name @param {string | Uint8Array} content @param {Stored} stored
 * @param {import("./api.js").Query} choices @param {AbortSignal} signal @returns {Promise<Plan>}
 */
export async function fetchPlan(name, content, stored, choices, signal) {
    const known = new Set();
    let plan = await requestPlan(name, content, stored, choices);

    while (plan.depends_on_stored && !stored.complete && may("read", name)) {
        if (!plan.stored_keys) {
            const whole = await readStored(name, true, signal);

            // A question is safe to show, and its answer may make the stored notes unnecessary.
            return !whole.complete && plan.refusal ? plan
                : requestPlan(name, content, whole, choices);
        }
        const keys = plan.stored_keys.filter(key => !known.has(key));
        const lines = await lookUp(name, keys, signal);

        if (lines.length === 0)
            break;
        keys.forEach(key => known.add(key));
        stored = {...stored, lines: stored.lines.concat(lines)};
        plan = await requestPlan(name, content, stored, choices);
    }
    return plan;
}

/**
 * @param {string} name @param {string | Uint8Array} content @param {Stored} stored
 * @param {import("./api.js").Query} choices @returns {Promise<Plan>}
 */
async function requestPlan(name, content, stored, choices) {
    const query = {...choices, stored: may("read", name) ? `${stored.lines.length}` : ""};

    if (typeof content === "string")
        Object.assign(query, {encoding: ""}); // Pasted text is sent in UTF-8.
    const body = new Blob([stored.lines.join(""), content]);
    if (body.size > BODY_MIB * 2 ** 20)
        throw new Error(inListTerms(`The file and the stored notes exceed ${BODY_MIB} MiB. Use tallyctl notes --import.`));
    return {...EMPTY_PLAN, ...await request("POST", writePath("imports", name), query, body, {timeoutMs: TIMEOUT_MS})};
}

/**
 * Skips the notes that someone else has changed since the preview, and stops at the first batch that fails.
 * @param {string} name @param {Plan & {preview: import("./import_undo.js").Preview}} plan
 * @param {string | undefined} duration For notes without an expiry time.
 * @param {import("./import_undo.js").ImportJournal} journal
 * @param {(progress: string) => boolean} proceed Called before each batch. False cancels the import.
 */
export async function applyPlan(name, plan, duration, journal, proceed) {
    const done = {stored: 0, deleted: 0}, endsMs = expiryAfter(duration);
    const kept = /** @type {import("./api.js").Item[]} */ ([]), skipped = countSkipped(plan);
    let status = "FINAL";
    const deleted = (atLeast = "") =>
        done.deleted > 0 ? `, and deleted ${atLeast}${done.deleted.toLocaleString()}` : "";
    const progress = (atLeast = "") =>
        `Stored ${atLeast}${done.stored.toLocaleString()} of ${countEntries(plan.notes.length)}${deleted(atLeast)}`;
    /** Returns the progress, which it saves in case the page is reloaded. @param {boolean} mayBeMore */
    const saveProgress = mayBeMore => {
        const text = `${progress(mayBeMore ? "at least " : "")}. It is safe to import the list again.`;

        saveImportProgress(`The import into ${name} was interrupted. ${text}`);
        return text;
    };
    /** @param {string} cause @param {boolean} mayBeMore */
    const stopped = (cause, mayBeMore = false) => new Error(`${cause} ${saveProgress(mayBeMore)}`);
    /** An empty value deletes a note. @param {string} key */
    const deletion = key => ({of: key || undefined, value: ""});

    /** @param {Change[]} changes @param {"stored" | "deleted"} counter */
    async function write(changes, counter) {
        for (const batch of batches(changes)) {
            if (!proceed(`${progress()}…`))
                throw stopped("The import was cancelled.");
            saveProgress(true);
            const {due, kept: changed} = await journal.check(name, batch, plan.preview).catch(error => {
                throw stopped(error.message);
            });
            kept.push(...changed.map(({of}) => ({name, of})));
            if (due.length === 0)
                continue;
            await journal.write(name, due).then(result => {
                status = result.status === "FINAL" ? status : result.status;
                done[counter] += result.written;
            }, (/** @type {import("./api.js").ApiError} */ error) => {
                /** @type {{error?: string}[]} */
                const results = error.problem.results || [];
                const failed = results.findIndex(result => result.error);
                done[counter] += error.problem.written || 0;
                throw stopped(failed < 0 || !due[failed].line ? error.message
                    : `Line ${due[failed].line}: ${sentence(results[failed].error || "")}`, isUncertain(error));
            });
        }
    }

    await write(plan.delete_before.map(deletion), "deleted");
    await write(plan.notes.map(note => ({...note, ends_ms: note.ends_ms || endsMs})), "stored");
    await write(plan.delete_after.map(deletion), "deleted");
    saveImportProgress("");
    notifyWritten(`Imported ${countEntries(done.stored)} into ${name}${deleted()}.` +
                  (skipped > 0 ? ` Skipped ${plural(skipped, "line")} of the file.` : ""),
                  {status, warnings: keptWarnings(kept, inListTerms("note"), "had changed since the preview")});
    journal.offerUndo();
}
