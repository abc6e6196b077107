// Reads the statement of a month or of some days, with the phone's row of the bill, and lays them out as one sheet.
import {HISTORY_TIMEOUT_MS, mayHistory, request, sentence} from "./api.js";
import {changesText, estimatedText, lateText} from "./bill_changes.js";
import {gapsText, rowsOfOnePeriod} from "./billing.js";
import {element, plural} from "./dom.js";
import {MINUTES_QUOTA, PREPAID_QUOTA} from "./quota_totals.js";
import {amountsList, chargeAmounts, chargeWarning, checkedOutText, paidFromCredit,
        routesList} from "./sheet_amounts.js";
import {usersTable} from "./sheet_users.js";
import {callsTable, correctionTables, fetchStatement, rangeOf, sheetHeading, timeFormat,
        unitOf} from "./statement_sheet.js";
import {findCheckOuts, isCheckOut} from "./undo.js";

const REMOVAL_MS = 60 * 1000; // The steps of one removal take less time.

/**
 * @typedef {import("./statement_sheet.js").Choice} Choice
 * @typedef {import("./phone.js").Phone} Phone
 * @typedef {object} Billed
 * @property {import("./bill_minutes.js").Row & {users: import("./bill_minutes.js").Row[]}} [bill] The total of the
 *     phone's rows. Absent if the phone has no minutes that the token may see.
 * @property {"shown" | "hidden"} [charges]
 * @property {string[]} [notices]
 * @property {string} [failure] Why the bill could not be read.
 * @typedef {import("./statement_sheet.js").Statement & Billed} MonthStatement
 */

/** @param {Choice} choice @param {AbortSignal} signal @returns {Promise<Billed>} */
async function fetchBilled(choice, signal) {
    const response = await request("GET", "bill", {of: choice.of, ...rangeOf(choice), prices: true, labels: true},
                                   undefined, {timeoutMs: HISTORY_TIMEOUT_MS, signal});
    const {rows: users, total, checked_out: checkedOut, changed_check_outs: changes = [], charges} = response;
    const warning = [...new Set(users.map(row => row.warning).filter(Boolean))].join(" ");
    const bill = users.length > 0 ? {...total, users, checkedOut, changes, warning} : undefined;
    const dismissed = (response.warnings || []).filter(each => each.type === "gaps_dismissed");

    return {bill, charges, notices: [estimatedText([total]), changesText(changes), lateText(response.late),
                                     ...dismissed.map(each => each.message)]};
}

/**
 * Marks the correction and the reset by which each removal has cleared the total.
 * @param {MonthStatement} statement @param {Phone} phone
 */
function markRemovals({rows, bill}, {stay}) {
    // The bill names a removal only if the removed user has calls in the range.
    const billed = (bill ? bill.users : []).flatMap(user => user.former_users || []).map(each => each.removed_ms);

    for (const removedMs of [...billed, ...stay.removed ? [stay.since_ms] : []]) {
        const [first, second] = rows.filter(row => row.type !== "call" && row.time_ms >= removedMs);
        const cleared = first && isCheckOut(first.text || "") ? [first, second] : [first];

        for (const row of cleared.filter(each => each && (each.type === "reset" || isCheckOut(each.text || ""))))
            row.isRemoval = row.time_ms < removedMs + REMOVAL_MS;
    }
}

/**
 * Omits the check-outs and resets, which clear the phone's total, and so also the minutes of its other users.
 * @param {import("./statement_sheet.js").Row[]} rows
 */
function withoutResets(rows) {
    const checkOuts = findCheckOuts(rows.filter(row => row.type === "correction"));
    /** @param {string} period */
    const cleared = period => [...checkOuts].filter(row => row.period === period)
        .reduce((sum, row) => sum + row.corrections, 0);

    return rows.filter(row => row.type !== "reset" && !checkOuts.has(row))
        .map(row => row.type === "total" ? {...row, corrections: row.corrections - cleared(row.period)} : row);
}

/** @param {Choice} choice @param {AbortSignal} signal @returns {Promise<MonthStatement>} */
export async function fetchMonth(choice, signal) {
    const statement = {...await fetchStatement(choice, signal), bill: undefined};

    if (choice.from && choice.name === MINUTES_QUOTA)
        statement.rows = withoutResets(statement.rows);
    if (![MINUTES_QUOTA, PREPAID_QUOTA].includes(choice.name) || !mayHistory(MINUTES_QUOTA))
        return statement;
    const billed = await fetchBilled(choice, signal)
        .catch(error => ({failure: `The minutes to bill could not be read. ${error.message}`}));

    return {...statement, ...billed};
}

/**
 * Returns the amounts that the Bill page has for the phone, and their warnings.
 * @param {MonthStatement} statement @param {Choice} choice @param {Phone} phone
 */
export function monthSummary(statement, {name}, phone) {
    const {bill, failure} = statement, unit = unitOf(MINUTES_QUOTA, name === MINUTES_QUOTA ? statement.rows : [], phone);
    const warnings = [gapsText(statement, "statement"), failure, bill && checkedOutText([bill]),
                      bill && bill.warning && sentence(bill.warning), ...statement.notices || []];
    // A token that may not see the credit has the other two amounts.
    const amounts = !bill ? [] : [
        ...bill.minutes !== bill.to_bill ? [["Used", bill.minutes]] : [],
        ...paidFromCredit(bill) ? [["Paid from credit", paidFromCredit(bill)]] : [],
        ...bill.debt ? [["Debt", bill.debt]] : [], ["To bill", bill.to_bill]];

    return [element("p", {className: "banner"}, warnings.filter(Boolean).join(" ")),
            chargeWarning(statement, bill || {}),
            amountsList([...amounts.map(([title, amount]) => [title, plural(amount, unit)]),
                         ...bill ? chargeAmounts(bill) : []]), routesList(bill || {}),
            usersTable(bill ? bill.users : [], phone.label)];
}

/**
 * @param {MonthStatement} statement @param {Choice} choice @param {Phone} phone
 * @param {HTMLSelectElement} periodMenu
 */
export function monthSheet(statement, choice, phone, periodMenu) {
    const {name, period} = choice, {bill} = statement, times = timeFormat();
    const rows = rowsOfOnePeriod(statement.rows, period, periodMenu), unit = unitOf(name, rows, phone);

    markRemovals(statement, phone);
    return element(
        "div", {className: "sheet"},
        sheetHeading(phone, name, statement, name !== MINUTES_QUOTA && bill && bill.to_bill > 0
            ? `The calls to bill are in the statement of ${MINUTES_QUOTA}.` : ""),
        ...monthSummary(statement, choice, phone),
        callsTable("Calls", unit, rows, times) || element("p", {}, "The log has no calls in this range."),
        ...correctionTables("Payments and other corrections", unit, rows, times, name === PREPAID_QUOTA));
}
