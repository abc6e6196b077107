// The report of one quota on the Bill page: what each phone or caller used in a month, and its corrections.
import {remarkOn, showTable, sortByPhone} from "./bill_table.js";
import {monthText, rowsOfOnePeriod} from "./billing.js";
import {downloadForSpreadsheet, spreadsheetCell} from "./csv.js";
import {$, phoneLink, setText} from "./dom.js";
import {MINUTES_QUOTA} from "./quota_totals.js";

const COLUMNS = [{member: "amount", title: "Used"}, {member: "corrections", title: "Corrections", isSigned: true},
                 {member: "credit_added", title: "Credit added"}, {member: "credit_removed", title: "Credit removed"}];
const CHECK_OUTS = {member: "check_outs", title: "Check-outs", isSigned: true};
/** The node omits these sums from a row without such corrections. */
const NO_CORRECTIONS = {credit_added: 0, credit_removed: 0, check_outs: 0};

/** @param {import("./bill_table.js").Row[]} rows @param {string} remark */
const csvLines = (rows, remark) => [
    "start\tof\tperiod\tamount\tcorrections\tremark\tcredit_added\tcredit_removed\tcheck_outs",
    ...rows.map(row => [...[row.start, row.of || "", row.period].map(spreadsheetCell), row.amount, row.corrections,
                        spreadsheetCell(remark), row.credit_added, row.credit_removed, row.check_outs].join("\t"))];

/**
 * @param {import("./history_series.js").Report} report
 * @param {string} name @param {string} month @param {string} period
 */
export function showReport(report, name, month, period) {
    const ofPeriod = rowsOfOnePeriod(report.rows, period, $("#bill-period"));
    const rows = sortByPhone(ofPeriod).map(row => ({...NO_CORRECTIONS, ...row}));
    const hasCheckOuts = rows.some(row => row.check_outs !== 0);

    setText($("#bill-notice"), name === MINUTES_QUOTA && rows.length > 0
        ? "This report includes prepaid calls, which credit has already paid for. " +
          "To charge phones, use Minutes to bill."
        : "");
    showTable(report, month, {
        subject: name, keyTitle: "Phone or caller", rows, columns: hasCheckOuts ? [...COLUMNS, CHECK_OUTS] : COLUMNS,
        keyOf: row => row.of ? phoneLink(row.of, {name, month, period: row.period}) : name,
        note: rows.length === 0 ? `The log has no usage of ${name} in ${monthText(month)}.`
            : "Top-ups, refunds and resets of usage add credit. Corrections are credit removed less credit added" +
              (hasCheckOuts ? ", plus check-outs, which clear usage and debts (−) or credit (+)." : "."),
        download: () => downloadForSpreadsheet(`${name}-${month}`, csvLines(rows, remarkOn(report)))});
}
