// The bill of a quota: what each phone or caller used in a calendar month. The URL holds what is shown, as in
// #bill?name=outbound&month=2026-11.
import {HISTORY_TIMEOUT_MS, mayHistory, nodeTimeMs, request} from "./api.js";
import {downloadForSpreadsheet, spreadsheetCell} from "./csv.js";
import {$, element, periodText, refresh, setOptions, setText, urlOptions, viewUrl} from "./dom.js";
import {gapTexts, warningsOf} from "./history_series.js";

/** @typedef {{start: string, of?: string, period: string, amount: number, corrections: number}} Row */

const MONTHS_OFFERED = 25;
const ROWS_SHOWN = 1000; // The download has them all.

const section = $("#bill-view"), form = $("form", section), periodField = $("#bill-period");

/** Returns a month such as 2026-11, in the browser's time zone. @param {number} monthsAgo */
function monthBefore(monthsAgo) {
    const now = new Date(nodeTimeMs());
    return new Date(Date.UTC(now.getFullYear(), now.getMonth() - monthsAgo)).toISOString().slice(0, "YYYY-MM".length);
}

/** @param {string} month */
const monthText = month => new Date(month).toLocaleDateString([], {month: "long", year: "numeric", timeZone: "UTC"});

/** @param {string} name @param {string} month @param {AbortSignal} signal */
async function showControls(name, month, signal) {
    const months = new Set([...Array.from({length: MONTHS_OFFERED}, (_, i) => monthBefore(i)), month]);

    form.elements.name.value = name;
    setOptions(form.elements.month, [...months].map(each => [each, monthText(each)]), month);
    $("#bill").hidden = $("#bill-download").disabled = true;
    setText($("#bill-gaps"), "");
    setText($(".summary", section), name ? "Reading the log…" : "Enter the name of the quota, and choose a month.");
    const {quotas} = await request("GET", "usage", {}, undefined, {signal});
    $("#bill-names").replaceChildren(...quotas.map((/** @type {{name: string}} */ quota) => quota.name)
        .filter(mayHistory).sort().map((/** @type {string} */ each) => new Option(each)));
}

/** @param {string} title @param {{amount: number, corrections: number}} sums */
const tableRow = (title, {amount, corrections}) => element(
    "tr", {}, element("th", {scope: "row"}, element("bdi", {}, title)), element("td", {}, amount.toLocaleString()),
    element("td", {}, corrections.toLocaleString([], {signDisplay: "exceptZero"})));

/**
 * A call that counts in two periods has a row in each, so a bill shows only one period.
 * @param {Row[]} all @param {string} wanted
 */
function rowsOfOnePeriod(all, wanted) {
    const periods = [...new Set(all.map(row => row.period))];
    const period = [wanted, "per=month"].find(each => periods.includes(each)) || periods[0];

    periodField.hidden = periods.length < 2;
    setOptions(periodField, periods.map(each => [each, `Counted ${periodText(each)}`]), period);
    return all.filter(row => row.period === period);
}

/**
 * @param {import("./history_series.js").Report} report
 * @param {string} name @param {string} month @param {string} period
 */
function showBill(report, name, month, period) {
    const rows = rowsOfOnePeriod(report.rows, period), gaps = [...gapTexts(report), ...warningsOf(report)];
    const sum = (/** @type {"amount" | "corrections"} */ member) => rows.reduce((total, row) => total + row[member], 0);
    // An outage alone does not mean that usage is missing: tallyctl report then exits with 0 too.
    const isIncomplete = (report.warnings || []).some(warning => warning.type !== "node_down");
    const isOngoing = report.until_ms < report.intervals[report.intervals.length - 1];
    const remark = [isIncomplete && "incomplete", isOngoing && "so far"].filter(Boolean).join(", ");

    setText($("#bill-gaps"), [isIncomplete && "This bill is incomplete.", ...gaps].filter(Boolean).join(" "));
    setText($("#bill h3"), `${name}, ${monthText(month)}${remark && ` (${remark})`}`);
    $("tbody", section).replaceChildren(...rows.slice(0, ROWS_SHOWN).map(row => tableRow(row.of || name, row)));
    $("tfoot", section).replaceChildren(tableRow("Total", {amount: sum("amount"), corrections: sum("corrections")}));
    $("#bill").hidden = $("#bill-download").disabled = rows.length === 0;
    setText($(".summary", section), [
        rows.length === 0 ? `The log has no usage of ${name} in ${monthText(month)}.`
            : "A negative correction is a top-up, a refund or a reset.",
        rows.length > ROWS_SHOWN && `The first ${ROWS_SHOWN.toLocaleString()} of ${rows.length.toLocaleString()} ` +
            "rows are shown. The total and the download include them all.",
        `Months are in ${report.time_zone}.`].filter(Boolean).join(" "));
    $("#bill-download").onclick = () => downloadForSpreadsheet(`${name}-${month}`, [
        "start\tof\tperiod\tamount\tcorrections\tremark",
        ...rows.map(row => [...[row.start, row.of || "", row.period].map(spreadsheetCell), row.amount, row.corrections,
                            spreadsheetCell(remark)].join("\t"))]);
}

/** @param {AbortSignal} signal */
export async function loadBill(signal) {
    const {name = "", month: given = "", period = ""} = urlOptions();
    const month = /^\d{4}-(0[1-9]|1[0-2])$/.test(given) ? given : monthBefore(1);

    try {
        await showControls(name, month, signal);
        if (!name)
            return;
        if (!/^[\w.-]{1,64}$/.test(name) || !mayHistory(name))
            throw new Error(`Your token may not see the history of ${name}.`);
        const report = await request("GET", `reports/${name}`, {kind: "quota", by: "month", month}, undefined,
                                     {timeoutMs: HISTORY_TIMEOUT_MS, signal});
        signal.throwIfAborted();
        showBill(report, name, month, period);
    } catch (error) {
        if (!signal.aborted)
            setText($(".summary", section), "");
        throw error;
    }
}

/** @param {Event} event */
function showChoice(event) {
    const url = viewUrl("bill", {name: form.elements.name.value.trim(), month: form.elements.month.value,
                                 period: periodField.hidden ? "" : periodField.value});

    event.preventDefault();
    if (url === location.hash)
        refresh();
    location.hash = url;
}

form.onsubmit = form.elements.month.onchange = periodField.onchange = showChoice;
