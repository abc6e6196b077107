// The table of the Bill page: a row for each phone or caller that matches the filter, their total, and what the log
// lacks.
import {gapsText, monthText} from "./billing.js";
import {downloadForSpreadsheet, fileNamePart, spreadsheetCell} from "./csv.js";
import {$, element, setText} from "./dom.js";
import {SortOrder, byText, isSitePrefix, phoneMatcher} from "./phone_filter.js";

/**
 * @typedef {Omit<import("./history_series.js").Report, "rows"> & {incomplete: boolean}} Range
 * @typedef {Record<string, any>} Row
 * @typedef {import("./phone_filter.js").Column & {isSigned?: boolean, group?: string,
 *            sumText?: (rows: Row[]) => string}} Column
 *     Columns with a `group` come last, under that common title. `sumText` replaces the addition of numbers.
 * @typedef {[title: string, valueOf: (row: Row) => any, cellOf?: (value: any) => string]} Field
 *     A column of the download. Without `cellOf`, its values are texts or numbers.
 * @typedef {object} Table
 * @property {string} subject
 * @property {string} keyTitle The title of the first column.
 * @property {(row: Row) => Node | string} keyOf
 * @property {(row: Row) => Node | string} [actionOf] Returns a button that follows the row's label.
 * @property {boolean} [isWhole] The table has no filter, because other parts of the page would not follow it.
 * @property {Column[]} columns The numbers.
 * @property {Row[]} rows
 * @property {(rows: Row[]) => string} noticeOf Returns the warnings about the rows that match.
 * @property {string} note Explains the columns, or that there are no rows.
 * @property {string} fileName
 * @property {Field[]} fields
 * @property {Field[]} [lastFields] They follow the label, so that they move no column to which a spreadsheet refers.
 */

const FIRST_ROWS = 100, MORE_ROWS = 500; // Laying out the rows takes most of the time of a sort.
const LABEL_COLUMN = {member: "label", title: "Label", compare: byText("label")};
const PLAIN = new Intl.NumberFormat(), SIGNED = new Intl.NumberFormat([], {signDisplay: "exceptZero"});

const section = $("#bill-view"), filter = $("#bill-filter"), moreButton = $(".more", section);
const order = new SortOrder(() => showFirst(FIRST_ROWS));
/** @type {Table & {range: Range, month: string, hasLabels: boolean} | null} */
let table = null;
let wanted = FIRST_ROWS;

/** Says why the numbers are not the month's final ones, or returns "". @param {Range} range */
export function remarkOn(range) {
    const isOngoing = range.until_ms < range.intervals[range.intervals.length - 1];

    return [range.incomplete && "incomplete", isOngoing && "so far"].filter(Boolean).join(", ");
}

/** @param {string} text Takes the table's place. */
export function clearTable(text) {
    table = null;
    $("#bill").hidden = $("#bill-download").disabled = $("#bill-print").disabled = moreButton.hidden = true;
    for (const selector of ["#bill-gaps", "#bill-notice"])
        setText($(selector), "");
    setText($(".summary", section), text);
}

/** @param {Column[]} columns */
function titleRows(columns) {
    const grouped = columns.filter(column => column.group);
    const titles = element("tr", {}, ...columns.map(column => {
        const cell = element("th", {scope: "col", className: column.member}, order.button(column, columns));

        cell.setAttribute("aria-sort", order.directionOf(column, columns) || "none");
        return cell;
    }));

    return grouped.length === 0 ? [titles] : [element(
        "tr", {className: "groups"}, element("td", {colSpan: columns.length - grouped.length}),
        element("th", {scope: "colgroup", colSpan: grouped.length}, grouped[0].group)), titles];
}

/** @param {Column} column @param {Row[]} rows */
const cellText = ({member, isSigned, sumText}, rows) => sumText ? sumText(rows)
    : (isSigned ? SIGNED : PLAIN).format(rows.reduce((total, row) => total + row[member], 0));

/**
 * @param {Node | string} key @param {string} label @param {Row[]} rows Each cell has their sum.
 * @param {Node | string} action
 */
const tableRow = (key, label, rows, action = "") => element(
    "tr", {}, element("th", {scope: "row"}, key),
    table.hasLabels ? element("td", {className: "label"}, element("bdi", {}, label, action)) : "",
    ...table.columns.map(column => element("td", {className: column.member}, cellText(column, rows))));

/** The file has no row for the total, which a spreadsheet would add in. @param {Row[]} rows @param {string} text */
function download(rows, text) {
    /** @type {Field[]} */
    const fields = [...table.fields, ...table.hasLabels ? [["label", row => row.label || ""]] : [],
                    ...table.lastFields || []];
    /** @param {string | number | null} value */
    const cell = value => typeof value === "string" ? spreadsheetCell(value) : value;

    downloadForSpreadsheet(
        [table.fileName, table.month, fileNamePart(text.replace(/-$/, ""))].filter(Boolean).join("-"),
        [fields.map(([title]) => title),
         ...rows.map(row => fields.map(([, valueOf, cellOf = cell]) => cellOf(valueOf(row))))]
            .map(cells => cells.join("\t")));
}

/** @param {number} count The rows that match. @param {string} text The filter. */
const summaryOf = (count, text) => [
    text && table.rows.length > 0 && `${PLAIN.format(count)} of ${PLAIN.format(table.rows.length)} rows match. ` +
        "The total and the download include only those.",
    count > wanted && `The first ${PLAIN.format(wanted)} of ${PLAIN.format(count)} rows are shown. ` +
        "The total and the download include them all.",
    table.note, `Months are in ${table.range.time_zone}.`].filter(Boolean).join(" ");

function render() {
    const {range, month, subject, keyTitle, keyOf} = table, remark = remarkOn(range);
    const text = table.isWhole ? "" : filter.value.trim(), isMatch = phoneMatcher(text);
    const columns = [{member: "of", title: keyTitle, compare: byText("of")}, ...table.hasLabels ? [LABEL_COLUMN] : [],
                     ...table.columns];
    const rows = order.sort(table.rows.filter(row => isMatch(row.of, row.label)), columns);
    const selection = !text ? "" : isSitePrefix(text) ? `, site ${text.toLowerCase()}` : `, matching “${text}”`;

    setText($("#bill-notice"), table.noticeOf(rows));
    setText($("#bill h3"), `${subject}, ${monthText(month)}${selection}${remark && ` (${remark})`}`);
    $("thead", section).replaceChildren(...titleRows(columns));
    $("tbody", section).replaceChildren(...rows.slice(0, wanted)
        .map(row => tableRow(element("bdi", {}, keyOf(row)), row.label || "", [row],
                             table.actionOf && table.actionOf(row))));
    $("tfoot", section).replaceChildren(tableRow("Total", "", rows));
    Object.assign($("#bill-download"), {disabled: rows.length === 0, onclick: () => download(rows, text)});
    moreButton.hidden = rows.length <= wanted;
    setText($(".summary", section), summaryOf(rows.length, text));
}

/** @param {Range} range @param {string} month @param {Table} content */
export function showTable(range, month, content) {
    const {rows} = content;

    table = {...content, range, month, hasLabels: rows.some(row => row.label)};
    wanted = FIRST_ROWS;
    filter.hidden = Boolean(content.isWhole);
    $("#bill-print").disabled = rows.length === 0;
    setText($("#bill-gaps"), gapsText(range, "bill"));
    $("#bill").hidden = rows.length === 0;
    render();
}

/** @param {number} rows */
function showFirst(rows) {
    wanted = rows;
    if (table && !section.hidden)
        render();
}

filter.oninput = () => showFirst(FIRST_ROWS);
moreButton.onclick = () => {
    const next = wanted;

    showFirst(wanted + MORE_ROWS);
    ($("a", $("tbody", section).rows[next]) || filter).focus();
};
addEventListener("beforeprint", () => showFirst(Infinity));
