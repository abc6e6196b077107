// The history of one counter, quota or limit: a chart, a table and a download. The URL holds what is shown, as in
// #history?kind=limit&name=trunk&range=week.
import {HISTORY_TIMEOUT_MS, mayHistory, nodeZone, request} from "./api.js";
import {download} from "./csv.js";
import {$, describe, element, formatSpan, historyUrl, periodText, plural, refresh, setOptions, setText,
        urlOptions} from "./dom.js";
import {drawChart} from "./history_chart.js";
import {pointsOf, warningsOf} from "./history_series.js";

/** @typedef {import("./history_series.js").Point} Point */

/** @type {Record<string, {by: string, since: string, points: number, words: string}>} */
const RANGES = {day: {by: "hour", since: "24h", points: 24, words: "in the last 24 hours"},
                week: {by: "day", since: "169h", points: 7, words: "in the last 7 days"},
                month: {by: "day", since: "721h", points: 30, words: "in the last 30 days"}};
/** @type {[keyof Point, string][]} The members of a point, which name the columns of the download, and their titles. */
const LIMIT_COLUMNS = [["calls", "Calls"], ["peak", "Peak"], ["max", "Max"], ["full_seconds", "Seconds full"],
                       ["erlangs", "Erlangs"]];
/** @type {[keyof Point, string][]} */
const COUNT_COLUMNS = [["amount", "Counted"], ["corrections", "Corrections"]];
const ALL_PERIODS = "all";

const section = $("#history-view"), form = $("form", section);
let shownUrl = "";

/** Returns the functions that name a point's hour or day. @param {boolean} byHour @param {string} timeZone */
function labels(byHour, timeZone) {
    /** @param {string[]} locales @param {Intl.DateTimeFormatOptions} options @returns {(point: Point) => string} */
    const format = (locales, options) => {
        const formatter = new Intl.DateTimeFormat(locales, {...options, timeZone});
        // Noon has the right date even in the browser's time zone.
        return point => formatter.format(byHour ? point.startMs : (point.startMs + point.endMs) / 2);
    };
    /** @type {Intl.DateTimeFormatOptions} */
    const day = {weekday: "short", month: "short", day: "numeric"};

    return {title: format([], byHour ? {...day, hour: "numeric", minute: "2-digit"} : day), day: format([], day),
            tick: format([], byHour ? {hour: "numeric"} : {month: "numeric", day: "numeric"}),
            iso: format(["sv"], {dateStyle: "short", timeStyle: byHour ? "short" : undefined})};
}

/** Says how long a limit was full, and no more exactly than that is known. @param {Point[]} points */
function fullTime(points) {
    const full = points.filter(point => point.full), timed = full.filter(point => point.full_seconds !== undefined);
    const span = formatSpan(1000 * timed.reduce((total, point) => total + point.full_seconds, 0));

    return timed.length === 0 ? "an unknown time" : timed.some(point => point.approximate) ? `about ${span}`
        : timed.length < full.length ? `at least ${span}` : span;
}

/** @param {Point} point @param {boolean} isLimit */
function pointText(point, isLimit) {
    const parts = isLimit
        ? [`Peak ${point.peak.toLocaleString()}${point.max ? ` of ${point.max.toLocaleString()}` : ""}`,
           point.full && `full for ${fullTime([point])}`, plural(point.calls, "call")]
        : [`${point.amount.toLocaleString()} counted`,
           point.corrections !== 0 && `corrected by ${point.corrections.toLocaleString()}`];

    return point.coverage === "none" ? "No data: the log does not cover this time"
        : [...parts, remarkOn(point).toLowerCase()].filter(Boolean).join(", ");
}

/** @param {Point} point */
const remarkOn = point => point.coverage === "none" ? "No data"
    : point.coverage === "partial" ? `Incomplete${point.approximate ? " and approximate" : ""}`
    : point.approximate ? "Approximate" : "";

/** @param {Point[]} points @param {boolean} isLimit @param {string} when */
function headline(points, isLimit, when) {
    const top = points.reduce((best, point) => point.peak >= best.peak ? point : best);

    if (points.every(point => point.coverage === "none"))
        return `No data ${when}`;
    if (points.some(point => point.coverage !== "full"))
        when += " (incomplete data)";
    if (!isLimit)
        return `${points.reduce((total, point) => total + point.amount, 0).toLocaleString()} counted ${when}`;
    if (points.some(point => point.full))
        return `Full for ${fullTime(points)} ${when}`;
    if (top.peak === 0)
        return `No calls ${when}`;
    return `${top.approximate ? "Approximate peak" : "Peak"} of ${top.peak.toLocaleString()}` +
        `${top.max ? ` of ${top.max.toLocaleString()}` : ""} ${when}`;
}

/**
 * Returns the rows of one period, because a call may count in several periods of a quota.
 * @param {any[]} rows @param {string | undefined} wanted
 */
function choosePeriod(rows, wanted) {
    const periods = [...new Set(rows.map(row => row.period).filter(Boolean))];
    const chosen = wanted === ALL_PERIODS || periods.includes(wanted) ? wanted : periods[0];

    $("#history-period").hidden = periods.length < 2;
    setOptions($("#history-period"), [...periods.map(period => [period, `Quota ${periodText(period)}`]),
                                      [ALL_PERIODS, "All periods added up"]], chosen);
    return rows.filter(row => chosen === ALL_PERIODS || row.period === chosen);
}

/** @param {Point[]} points @param {[keyof Point, string][]} columns @param {ReturnType<typeof labels>} label */
function showTable(points, columns, label) {
    /** @param {Point} point @param {keyof Point} member */
    const value = (point, member) => point.coverage === "none" || point[member] === undefined ? ""
        : Math.round(100 * Number(point[member])) / 100;

    $("thead tr", section).replaceChildren(
        ...["Time", ...columns.map(([, title]) => title)].map(title => element("th", {scope: "col"}, title)));
    $("tbody", section).replaceChildren(...[...points].reverse().map(point => element(
        "tr", {}, element("th", {scope: "row"}, label.title(point), element("small", {}, remarkOn(point))),
        ...columns.map(([member]) => element("td", {}, value(point, member).toLocaleString() || "–")))));
    const days = new Set([...points.slice(0, 1), ...points.slice(-1)].map(point => label.iso(point).split(" ")[0]));

    $("#history-download").onclick = () => download([urlOptions().name, "history", ...days].join("-"), [
        ["start", ...columns.map(([member]) => member), "remark"].join(),
        ...points.map(point => [label.iso(point), ...columns.map(([member]) => value(point, member)),
                                remarkOn(point).toLowerCase()].join())]);
}

/** @param {import("./history_series.js").Report} report @param {Record<string, string>} options */
function showReport(report, options) {
    const range = RANGES[options.range], isLimit = options.kind === "limit", byHour = range.by === "hour";
    const rows = choosePeriod(report.rows.filter(row => row.kind === options.kind), options.period);
    // A range that ends now begins within an hour or day, which is left out.
    const points = pointsOf(report, rows).slice(options.since ? 0 : -range.points);
    const zone = nodeZone(), label = labels(byHour, zone);
    const middle = points[Math.floor(points.length / 2)];

    setText($("#history-headline"), headline(points, isLimit, options.since ? `on ${label.day(middle)}` : range.words));
    drawChart(points.map(point => ({
        point, value: isLimit ? point.peak : point.amount, tick: label.tick(point), title: label.title(point),
        text: pointText(point, isLimit),
        link: byHour || point.coverage === "none" ? ""
            : historyUrl({...options, range: "day", since: point.startMs,
                          until: point.endMs < report.until_ms ? point.endMs : ""})})));
    showTable(points, isLimit ? LIMIT_COLUMNS : COUNT_COLUMNS, label);
    section.classList.toggle("limit", isLimit);
    setText($("#history-measure"), isLimit ? "Peak" : `Counted per ${range.by}`);
    setText($(".summary", section), [
        ...warningsOf(report),
        rows.length === 0 && `The log has nothing for the ${options.kind} ${describe(options)} in this time.`,
        isLimit && !options.of && rows.some(row => row.of) && "Peaks are those of the fullest phone or caller.",
        `Hours and days are in ${zone}.`].filter(Boolean).join(" "));
}

/** @param {Record<string, string>} options */
function showControls(options) {
    setText($("h2", section), options.name ? `History of ${describe(options)}` : `History of a ${options.kind}`);
    form.elements.name.value = options.name || "";
    form.elements.of.value = options.of || "";
    form.elements.of.hidden = options.kind === "counter";
    form.hidden = options.kind === "counter" && Boolean(options.name);
    for (const link of section.querySelectorAll("[data-range]")) {
        link.href = historyUrl({...options, range: link.dataset.range, since: "", until: ""});
        link.ariaCurrent = link.dataset.range === options.range && !options.since ? "true" : null;
    }
    $("#history-ranges").hidden = !options.name;
}

/** @param {AbortSignal} signal */
export async function loadHistory(signal) {
    const given = urlOptions();
    /** @type {Record<string, string>} */
    const options = {...given, kind: ["limit", "quota"].includes(given.kind) ? given.kind : "counter",
                     range: Object.keys(RANGES).includes(given.range) ? given.range : "day"};
    const {name, kind, of, range, since, until} = options;
    const iso = (/** @type {string} */ ms) => ms && new Date(Number(ms)).toISOString();

    if (location.hash !== shownUrl) {
        showControls(options);
        // The link that led here is no longer shown, so it cannot keep the focus.
        if (!$("form :focus, #history-ranges :focus", section))
            $("h2", section).focus();
        $("#history-report").hidden = true;
        setText($(".loaded", section), "");
        setText($(".summary", section),
                name ? "Reading the log…" : `Enter the name of the ${kind}, as in the dialplan.`);
    }
    shownUrl = location.hash;
    if (!name)
        return;
    try {
        if (!/^[\w.-]{1,64}$/.test(name) || !mayHistory(name))
            throw new Error(`Your token may not see the history of ${name}.`);
        const report = await request("GET", `reports/${name}`,
                                     {kind, of, sum: kind === "quota" && !of, by: RANGES[range].by,
                                      since: iso(since) || RANGES[range].since, until: iso(until)},
                                     undefined, {timeoutMs: HISTORY_TIMEOUT_MS, signal});
        signal.throwIfAborted();
        showReport(report, options);
        $("#history-report").hidden = false;
    } catch (error) {
        if (!signal.aborted)
            setText($(".summary", section), "");
        throw error;
    }
}

form.onsubmit = (/** @type {Event} */ event) => {
    const {kind, range} = urlOptions();
    const url = historyUrl({kind, name: form.elements.name.value.trim(), of: form.elements.of.value.trim(), range});

    event.preventDefault();
    if (url === location.hash)
        refresh();
    location.hash = url;
};
$("#history-period").onchange = () => location.hash = historyUrl({...urlOptions(), period: $("#history-period").value});
