// A month's minutes to bill, for each phone. The node decides which minutes credit has paid for.
import {sentence} from "./api.js";
import {remarkOn, showTable, sortByPhone} from "./bill_table.js";
import {monthText} from "./billing.js";
import {downloadForSpreadsheet, spreadsheetCell} from "./csv.js";
import {$, phoneLink, plural, setText} from "./dom.js";
import {MINUTES_QUOTA} from "./quota_totals.js";

/**
 * @typedef {{minutes: number, prepaid: number | null, to_bill: number}} Sums
 * @typedef {Sums & {of?: string, warning?: string}} Row
 * @typedef {import("./bill_table.js").Range & {rows: Row[], total: Sums}} Bill The response to GET /v1/bill.
 */

const WARNINGS_SHOWN = 10; // The download has them all.
const COLUMNS = [{member: "minutes", title: "Used"}, {member: "prepaid", title: "Paid from credit"},
                 {member: "to_bill", title: "To bill"}];

/** @param {Row[]} rows */
function warningsText(rows) {
    const warnings = rows.filter(row => row.warning).map(row => sentence(row.warning));
    const omitted = warnings.length - WARNINGS_SHOWN;

    return [...warnings.slice(0, WARNINGS_SHOWN),
            ...omitted > 0 ? [`The download has ${plural(omitted, "more warning")}.`] : []].join("\n");
}

/** It has no row for the total, which a spreadsheet would add in. @param {Row[]} rows @param {string} remark */
const csvLines = (rows, remark) => [
    "of\tminutes\tprepaid\tto_bill\tremark",
    ...rows.map(row => [spreadsheetCell(row.of || ""), row.minutes, row.prepaid, row.to_bill,
                        spreadsheetCell([remark, row.warning].filter(Boolean).join("; "))].join("\t"))];

/** @param {Bill} bill @param {string} month */
export function showMinutesToBill(bill, month) {
    const rows = sortByPhone(bill.rows);

    $("#bill-period").hidden = true;
    setText($("#bill-notice"), warningsText(rows));
    showTable(bill, month, {
        subject: "Minutes to bill", keyTitle: "Phone", rows,
        keyOf: ({of}) => of ? phoneLink(of, {name: MINUTES_QUOTA, month}) : "Calls without a phone",
        // The node withholds the prepaid minutes from a token that may not see the history of credit.
        columns: COLUMNS.filter(({member}) => member !== "prepaid" || bill.total.prepaid !== null),
        note: rows.length === 0 ? `The log has no minutes in ${monthText(month)}.`
            : "The minutes to bill are those that credit has not paid for. They include stays that were already " +
              "billed at a check-out.",
        download: () => downloadForSpreadsheet(`bill-${month}`, csvLines(rows, remarkOn(bill)))});
}
