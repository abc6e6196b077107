// The Activity page: the changes in the node's log, newest first.
import {FRAUD_LOCK_TEXT, fraudLockRow, phoneChangeRow, phoneChangeText} from "./activity_phones.js";
import {authorElement, eventRow} from "./activity_rows.js";
import {ApiError, HISTORY_TIMEOUT_MS, may, nodeZone, request} from "./api.js";
import {downloadForSpreadsheet, spreadsheetCell, spreadsheetTimes} from "./csv.js";
import {$, element, focusRow, formatTime, notify, onClick, plural, refresh, setText} from "./dom.js";
import {gapTexts, warningsOf} from "./history_series.js";
import {readLabels} from "./labels.js";
import {confirmUndoOperation} from "./restore.js";
import {findUndone} from "./undo.js";

/** @typedef {import("./activity_rows.js").LogEvent} LogEvent @typedef {import("./api.js").Query} Query */

const PAGE_EVENTS = 100, PAGE_MAX = 500;
const OPERATION_MARGIN_MS = 86400000; // A row lacks the changes that precede its period, or follow a long pause.
/** @type {Record<string, string>} */
const OPERATION_KINDS = {import: "Import of ", undo: "Undo of "};

const section = $("#activity-view"), form = $("form", section), more = $(".more", section);
/** What is shown. Further pages continue its query, whatever the form says by then. */
let shown = {query: /** @type {Query} */ ({}), events: /** @type {LogEvent[]} */ ([]), last: ""};
/** @type {Map<string, string>} */
let labels = new Map();

/**
 * Call this for the events in their order, newest first: a removal and all before it belong to a former user.
 * @param {LogEvent} event @returns {LogEvent}
 */
function withLabel(event) {
    if (event.phone_change && event.phone_change.removed)
        labels.delete(event.of);
    // The key of a list's note need not be a phone.
    return event.kind === "note" && !event.phone_change && !event.fraud_lock ? event
        : {...event, label: labels.get(event.of)};
}

/** @param {Query} query @param {AbortSignal} [signal] */
const requestEvents = (query, signal) =>
    request("GET", "events", {limit: PAGE_EVENTS, ...query}, undefined, {timeoutMs: HISTORY_TIMEOUT_MS, signal});

/**
 * Looks up previous values within the chosen period. In a very long one, that can exceed the node's time limit.
 * @param {Query} query @param {AbortSignal} [signal]
 */
const fetchPage = (query, signal) => requestEvents(
    {previous_since: query.since, ...query, previous: true}, signal).catch(error => {
    if (!(error instanceof ApiError) || error.problem.status !== 503)
        throw error;
    return requestEvents(query, signal).then(page => ({...page, lacksPrevious: true}));
});

/**
 * Requests the next changes of a run. A relative start has moved since the run was listed, so it is left out.
 * @param {Query} query That of the page with the run. @param {string} name @param {string} before @param {number} limit
 */
const runQuery = (query, name, before, limit) =>
    ({...query, since: "", fold: false, kind: "note", name, before, limit});

/**
 * Yields the pages of all changes that a run's operation has made to its list, oldest first.
 * @param {LogEvent} first @param {boolean} previous @param {AbortSignal} [signal]
 */
async function* pagesOfOperation({name, operation, time_ms: firstMs, run}, previous, signal) {
    const [since, until] = [firstMs - OPERATION_MARGIN_MS, run.last_ms + OPERATION_MARGIN_MS]
        .map(ms => new Date(ms).toISOString());

    for (let page = {more: true, last: ""}; page.more;) {
        page = await request("GET", `operations/${operation}`, {name, since, until, previous, after: page.last},
                             undefined, {timeoutMs: HISTORY_TIMEOUT_MS, signal});
        yield /** @type {any} */ (page);
    }
}

/**
 * Yields all changes of a run, newest first.
 * @param {Query} query @param {LogEvent} first @returns {AsyncGenerator<LogEvent>}
 */
async function* changesOfRun(query, first) {
    const {name, by, operation, run} = first;

    // Each page of events reads its log segment again, which is slow for a large import.
    if (operation && !query.search && run.changes > PAGE_MAX) {
        const pages = [];

        for await (const {events} of pagesOfOperation(first, false))
            pages.push(events);
        return yield* pages.flat().reverse().map(event => ({...event, by}));
    }
    for (let left = run.changes, page = {last: run.before, more: true, events: []}; left > 0 && page.more;) {
        page = await requestEvents(runQuery(query, name, page.last, Math.min(left, PAGE_MAX)));
        // A phone's change is stored as a note, but does not end a run.
        const events = page.events.filter((/** @type {LogEvent} */ event) => !event.phone_change);

        left -= events.length;
        yield* events;
    }
}

/** @param {LogEvent} event The first of a run. @param {Query} query */
function runRow(event, query) {
    const {name, by, operation, operation_kind: kind, run} = event;
    const list = element("ul", {}), showMore = element("button", {}, "Show more");
    const undoAll = element("button", {hidden: !operation || !may("write", name), ariaLabel: `Undo all in ${name}`},
                            "Undo all");
    const parts = [run.changes > run.deletions && `${(run.changes - run.deletions).toLocaleString()} set`,
                   run.deletions > 0 && `${run.deletions.toLocaleString()} deleted`];
    const position = {before: run.before};

    onClick(showMore, async () => {
        const limit = Math.min(run.changes - list.children.length, PAGE_EVENTS);
        const page = await fetchPage({...runQuery(query, name, position.before, limit), previous_since: query.since});
        list.append(...page.events.map((/** @type {LogEvent} */ each) => eventRow(each)));
        Object.assign(position, {before: page.last});
        showMore.hidden = !page.more || list.children.length >= run.changes;
    });
    undoAll.onclick = () => confirmUndoOperation(name, signal => pagesOfOperation(event, true, signal));
    return element("li", {className: "run"}, element(
        "details", {ontoggle: () => list.children.length === 0 && showMore.click()},
        element("summary", {}, element(
            "div", {className: "event"}, element("small", {}, formatTime(run.last_ms, "medium")),
            element("p", {}, element("bdi", {className: "key"}, name),
                    element("small", {}, "list, ", authorElement(by))),
            element("p", {className: "change"}, OPERATION_KINDS[kind] || "", plural(run.changes, "change"),
                    element("small", {}, parts.filter(Boolean).join(", ")))), element("span", {className: "actions"})),
        element("footer", {}, undoAll), list, element("footer", {}, showMore)));
}

/**
 * Reads a page of the listing. A search may find a correction without its reversal, so the latest reversals are added.
 * They only mark rows: Undo checks the log itself.
 * @param {Query} query @param {AbortSignal} [signal]
 */
async function fetchRows(query, signal) {
    const page = await fetchPage(query, signal);
    const oldest = query.search && page.events.findLast((/** @type {LogEvent} */ event) => event.op === "correct");
    const reversals = !oldest ? [] : await requestEvents(
        {search: ": undo of ", changes: true, since: new Date(oldest.time_ms).toISOString(), limit: PAGE_MAX}, signal)
        .then(found => found.events, () => []);

    return {...page, reversals};
}

/** @param {any} page */
function appendPage(page) {
    const events = page.events.map(withLabel);

    shown.events.push(...events);
    const {search, changes} = shown.query, noun = changes ? "change" : "event";
    const count = shown.events.reduce((sum, event) => sum + (event.run ? event.run.changes : 1), 0);
    const isUnlisted = (/** @type {LogEvent} */ event) => !shown.events.some(each => each.id === event.id);
    const undone = findUndone([...page.reversals.filter(isUnlisted), ...shown.events]);

    shown.last = page.last;
    $("ul", section).append(...events.map((/** @type {LogEvent} */ event) => event.run
        ? runRow(event, shown.query)
        : event.fraud_lock ? fraudLockRow(event)
        : event.phone_change ? phoneChangeRow(event, shown.events)
        : eventRow(event, undone.has(event), shown.events)));
    more.hidden = !page.more;
    $("#activity-download").disabled = count === 0;
    setText($(".summary", section), [
        count > 0 ? `${page.more ? "The latest " : ""}${plural(count, noun)}.`
            : search ? `No ${noun} matches “${search}”.` : `No ${noun}s.`,
        search && changes && "To see calls too, choose Changes and calls.",
        shown.query.since && !page.more && "To see earlier ones, choose Whole log.",
        ...page.more ? [] : gapTexts(page),
        ...warningsOf(page), page.lacksPrevious && "Previous values could not be looked up.",
        count > 0 && `Times are in the time zone ${nodeZone()}.`,
    ].filter(Boolean).join(" "));
}

/** @param {AbortSignal} signal */
export async function loadActivity(signal) {
    const {search, since, what} = form.elements;
    const query = {search: search.value.trim(), since: since.value, changes: what.value === "changes", fold: true};

    more.hidden = true;
    setText($(".summary", section), "Reading the log…");
    const page = await fetchRows(query, signal).finally(() => signal.aborted || setText($(".summary", section), ""));
    labels = await readLabels(signal);
    signal.throwIfAborted();
    shown = {query, events: [], last: ""};
    $("ul", section).replaceChildren();
    appendPage(page);
}

// Each search reads the log, so typing alone starts none.
form.onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    refresh();
};
form.elements.since.onchange = form.elements.what.onchange = refresh;
onClick(more, async () => {
    const before = shown, page = await fetchRows({...shown.query, before: shown.last});

    if (shown === before)
        appendPage(page);
    if (more.hidden && !$(":focus", section))
        focusRow(section, shown.events.length);
});
onClick($("#activity-download"), async () => {
    const {query, events: rows} = shown, events = [], timeCell = spreadsheetTimes();

    for (const row of rows)
        for await (const event of row.run ? changesOfRun(query, row) : [row])
            events.push(event);
    const hasLabels = events.some(event => event.label);
    const lines = events.map(event => [
        timeCell(event.time_ms),
        ...[event.node, event.kind, event.op, event.name, event.of, event.period]
            .map(text => spreadsheetCell(text || "")),
        event.amount || "",
        spreadsheetCell(event.fraud_lock ? FRAUD_LOCK_TEXT
            : event.phone_change ? phoneChangeText(event.phone_change) : event.text || ""),
        spreadsheetCell(event.by || ""),
        ...hasLabels ? [spreadsheetCell(event.label || "")] : []].join("\t"));

    downloadForSpreadsheet("activity", [
        `time\tnode\tkind\top\tname\tof\tperiod\tamount\ttext\tby${hasLabels ? "\tlabel" : ""}`, ...lines]);
    notify(`Downloaded the ${plural(lines.length, "row")} shown.`);
});
