// The Activity page: the changes in the node's log, newest first.
import {HISTORY_TIMEOUT_MS, request} from "./api.js";
import {downloadForSpreadsheet, spreadsheetCell} from "./csv.js";
import {$, element, focusRow, formatTime, historyLink, notify, onClick, periodText, plural, refresh,
        setText} from "./dom.js";
import {gapsIn, warningsOf} from "./history_series.js";

/**
 * @typedef {{time_ms: number, node?: string, kind: string, op: string, name: string, of?: string, period?: string,
 *            amount?: number, text?: string, ends_ms?: number}} LogEvent
 */

const PAGE_EVENTS = 100;
/** @type {Record<string, string>} */
const VERBS = {count: "Counted", correct: "Corrected by", withdraw: "Count withdrawn:", reset: "Reset",
               retire: "Hidden", show: "Shown again", acquire: "Call began", release: "Call ended", remember: "Set to",
               forget: "Deleted", close: "Closed"};

const section = $("#activity-view"), form = $("form", section), more = $(".more", section);
/** What is shown. Further pages continue its query, whatever the form says by then. */
let shown = {query: /** @type {import("./api.js").Query} */ ({}), events: /** @type {LogEvent[]} */ ([]), last: ""};

/** @param {LogEvent} event */
function eventRow({time_ms: timeMs, node, kind, op, name, of, period, amount, text, ends_ms: endsMs}) {
    const number = amount ? amount.toLocaleString([], {signDisplay: op === "count" ? "auto" : "always"}) : "";
    const subject = element("bdi", {className: "key"}, name);
    const details = [period ? `${kind} ${periodText(period)}` : kind, node && `on ${node}`,
                     kind === "note" && endsMs && `expires ${formatTime(endsMs)}`];

    return element("li", {}, element(
        "div", {className: "event"},
        element("small", {}, formatTime(timeMs, "medium")),
        element("p", {}, kind === "note" || kind === "vote" ? subject : historyLink({kind, name, of, period}, subject),
                of ? " " : "", of ? element("bdi", {}, of) : "",
                element("small", {}, details.filter(Boolean).join(", "))),
        element("p", {className: "change"}, [VERBS[op] || op, number].filter(Boolean).join(" "), text ? " " : "",
                text ? element(op === "remember" ? "span" : "small", {}, element("bdi", {}, text)) : "")));
}

/** Says which part of the range the log lacks, so that it does not pass for a quiet time. @param {any} page */
function coverageText(page) {
    const explained = (page.warnings || []).filter((/** @type {any} */ warning) => "since_ms" in warning);
    const gaps = gapsIn(page, [...page.covered, ...explained].sort((a, b) => a.since_ms - b.since_ms));

    return gaps.map(gap => gap.since_ms === page.since_ms ? `The log has nothing before ${formatTime(gap.until_ms)}.`
        : `The log lacks ${formatTime(gap.since_ms)} to ${formatTime(gap.until_ms)}.`).join(" ");
}

/** @param {import("./api.js").Query} query @param {AbortSignal} [signal] */
const fetchPage = (query, signal) =>
    request("GET", "events", {...query, limit: PAGE_EVENTS}, undefined, {timeoutMs: HISTORY_TIMEOUT_MS, signal});

/** @param {any} page */
function appendPage(page) {
    const {search, changes} = shown.query, count = shown.events.push(...page.events);
    const noun = changes ? "change" : "event";

    shown.last = page.last;
    $("ul", section).append(...page.events.map(eventRow));
    more.hidden = !page.more;
    $("#activity-download").disabled = count === 0;
    setText($(".summary", section), [
        count > 0 ? `${page.more ? "The latest " : ""}${plural(count, noun)}.`
            : search ? `No ${noun} matches “${search}”.` : `No ${noun}s.`,
        search && changes && "To see calls too, choose Changes and calls.", !page.more && coverageText(page),
        ...warningsOf(page), count > 0 && "Times are in your browser's time zone.",
    ].filter(Boolean).join(" "));
}

/** @param {AbortSignal} signal */
export async function loadActivity(signal) {
    const {search, since, what} = form.elements;
    const query = {search: search.value.trim(), since: since.value, changes: what.value === "changes"};

    more.hidden = true;
    setText($(".summary", section), "Reading the log…");
    const page = await fetchPage(query, signal).finally(() => signal.aborted || setText($(".summary", section), ""));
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
    const before = shown, page = await fetchPage({...shown.query, before: shown.last});

    if (shown === before)
        appendPage(page);
    if (more.hidden && !$(":focus", section))
        focusRow(section, shown.events.length);
});
$("#activity-download").onclick = () => {
    const lines = shown.events.map(event => [
        new Date(event.time_ms).toISOString(),
        ...[event.node, event.kind, event.op, event.name, event.of, event.period]
            .map(text => spreadsheetCell(text || "")),
        event.amount || "", spreadsheetCell(event.text || "")].join("\t"));

    downloadForSpreadsheet("activity", ["time\tnode\tkind\top\tname\tof\tperiod\tamount\ttext", ...lines]);
    notify(`Downloaded the ${plural(lines.length, "row")} shown.`);
};
