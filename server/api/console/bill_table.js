// The table of the Bill page: a row for each phone or caller, their total, and what the log lacks.
import {gapsText, monthText} from "./billing.js";
import {$, element, setText} from "./dom.js";
import {comparePhones} from "./phone_search.js";

/**
 * @typedef {Omit<import("./history_series.js").Report, "rows"> & {incomplete: boolean}} Range
 * @typedef {Record<string, any>} Row
 * @typedef {{member: string, title: string, isSigned?: boolean}} Column
 * @typedef {object} Table
 * @property {string} subject
 * @property {string} keyTitle The title of the first column.
 * @property {(row: Row) => Node | string} keyOf
 * @property {Column[]} columns
 * @property {Row[]} rows
 * @property {string} note Explains the columns, or that there are no rows.
 * @property {() => void} download
 */

const ROWS_SHOWN = 1000; // The download has them all.

const section = $("#bill-view");

/** Orders rows like the list of phones. @template {{of?: string}} T @param {T[]} rows */
export const sortByPhone = rows => [...rows].sort((a, b) => comparePhones(a.of || "", b.of || ""));

/** Says why the numbers are not the month's final ones, or returns "". @param {Range} range */
export function remarkOn(range) {
    const isOngoing = range.until_ms < range.intervals[range.intervals.length - 1];

    return [range.incomplete && "incomplete", isOngoing && "so far"].filter(Boolean).join(", ");
}

/** @param {string} text Takes the table's place. */
export function clearTable(text) {
    $("#bill").hidden = $("#bill-download").disabled = true;
    for (const selector of ["#bill-gaps", "#bill-notice"])
        setText($(selector), "");
    setText($(".summary", section), text);
}

/** @param {Node | string} key @param {Column[]} columns @param {(member: string) => number} valueOf */
const tableRow = (key, columns, valueOf) => element(
    "tr", {}, element("th", {scope: "row"}, key),
    ...columns.map(({member, isSigned}) => element("td", {className: member}, valueOf(member)
        .toLocaleString([], {signDisplay: isSigned ? "exceptZero" : "auto"}))));

/** @param {Range} range @param {string} month @param {Table} table */
export function showTable(range, month, {subject, keyTitle, keyOf, columns, rows, note, download}) {
    const remark = remarkOn(range);

    setText($("#bill-gaps"), gapsText(range, "bill"));
    setText($("#bill h3"), `${subject}, ${monthText(month)}${remark && ` (${remark})`}`);
    $("thead tr", section).replaceChildren(
        ...[keyTitle, ...columns.map(column => column.title)].map(title => element("th", {scope: "col"}, title)));
    $("tbody", section).replaceChildren(...rows.slice(0, ROWS_SHOWN)
        .map(row => tableRow(element("bdi", {}, keyOf(row)), columns, member => row[member])));
    $("tfoot", section).replaceChildren(
        tableRow("Total", columns, member => rows.reduce((total, row) => total + row[member], 0)));
    $("#bill").hidden = $("#bill-download").disabled = rows.length === 0;
    $("#bill-download").onclick = download;
    setText($(".summary", section), [
        note,
        rows.length > ROWS_SHOWN && `The first ${ROWS_SHOWN.toLocaleString()} of ${rows.length.toLocaleString()} ` +
            "rows are shown. The total and the download include them all.",
        `Months are in ${range.time_zone}.`].filter(Boolean).join(" "));
}
