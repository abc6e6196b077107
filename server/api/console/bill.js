// The bill of a quota: what each phone or caller used in a calendar month. The URL holds what is shown, as in
// #bill?name=outbound&month=2026-11.
import {HISTORY_TIMEOUT_MS, mayHistory, request} from "./api.js";
import {NO_CREDIT, gapsText, isMonth, monthBefore, monthOptions, monthText,
        rowsOfOnePeriod} from "./billing.js";
import {downloadForSpreadsheet, spreadsheetCell} from "./csv.js";
import {$, element, phoneLink, refresh, setOptions, setText, urlOptions, viewUrl} from "./dom.js";

/** @typedef {{amount: number, corrections: number, credit_added: number, credit_removed: number}} Sums */

const ROWS_SHOWN = 1000; // The download has them all.
/** @type {(keyof Sums)[]} */
const COLUMNS = ["amount", "corrections", "credit_added", "credit_removed"];

const section = $("#bill-view"), form = $("form", section), periodField = $("#bill-period");

/** @param {string} name @param {string} month @param {AbortSignal} signal */
async function showControls(name, month, signal) {
    form.elements.name.value = name;
    setOptions(form.elements.month, monthOptions(month), month);
    $("#bill").hidden = $("#bill-download").disabled = true;
    setText($("#bill-gaps"), "");
    setText($(".summary", section), name ? "Reading the log…" : "Enter the name of the quota, and choose a month.");
    const {quotas} = await request("GET", "usage", {}, undefined, {signal});
    $("#bill-names").replaceChildren(...quotas.map((/** @type {{name: string}} */ quota) => quota.name)
        .filter(mayHistory).sort().map((/** @type {string} */ each) => new Option(each)));
}

/** @param {Node | string} title @param {(member: keyof Sums) => number} valueOf */
const tableRow = (title, valueOf) => element(
    "tr", {}, element("th", {scope: "row"}, element("bdi", {}, title)),
    ...COLUMNS.map(member => element("td", {}, valueOf(member)
        .toLocaleString([], {signDisplay: member === "corrections" ? "exceptZero" : "auto"}))));

/**
 * @param {import("./history_series.js").Report} report
 * @param {string} name @param {string} month @param {string} period
 */
function showBill(report, name, month, period) {
    const rows = rowsOfOnePeriod(report.rows, period, periodField).map(row => ({...NO_CREDIT, ...row}));
    const sum = (/** @type {keyof Sums} */ member) => rows.reduce((total, row) => total + row[member], 0);
    const isOngoing = report.until_ms < report.intervals[report.intervals.length - 1];
    const remark = [report.incomplete && "incomplete", isOngoing && "so far"].filter(Boolean).join(", ");

    setText($("#bill-gaps"), gapsText(report, "bill"));
    setText($("#bill h3"), `${name}, ${monthText(month)}${remark && ` (${remark})`}`);
    $("tbody", section).replaceChildren(...rows.slice(0, ROWS_SHOWN)
        .map(row => tableRow(row.of ? phoneLink(row.of, {name, month, period: row.period}) : name,
                             member => row[member])));
    $("tfoot", section).replaceChildren(tableRow("Total", sum));
    $("#bill").hidden = $("#bill-download").disabled = rows.length === 0;
    setText($(".summary", section), [
        rows.length === 0 ? `The log has no usage of ${name} in ${monthText(month)}.`
            : "Top-ups, refunds and resets of usage add credit. Corrections are credit removed less credit added.",
        rows.length > ROWS_SHOWN && `The first ${ROWS_SHOWN.toLocaleString()} of ${rows.length.toLocaleString()} ` +
            "rows are shown. The total and the download include them all.",
        `Months are in ${report.time_zone}.`].filter(Boolean).join(" "));
    $("#bill-download").onclick = () => downloadForSpreadsheet(`${name}-${month}`, [
        "start\tof\tperiod\tamount\tcorrections\tremark\tcredit_added\tcredit_removed",
        ...rows.map(row => [...[row.start, row.of || "", row.period].map(spreadsheetCell), row.amount, row.corrections,
                            spreadsheetCell(remark), row.credit_added, row.credit_removed].join("\t"))]);
}

/** @param {AbortSignal} signal */
export async function loadBill(signal) {
    const {name = "", month: given = "", period = ""} = urlOptions();
    const month = isMonth(given) ? given : monthBefore(1);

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
