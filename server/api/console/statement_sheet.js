// Reads a phone's statement, and lays it out for the screen, for paper and for a spreadsheet.
import {HISTORY_TIMEOUT_MS, request} from "./api.js";
import {gapsText, rowsOfOnePeriod} from "./billing.js";
import {downloadForSpreadsheet, spreadsheetCell} from "./csv.js";
import {element, plural} from "./dom.js";
import {PREPAID_QUOTA, UNITS} from "./quota_totals.js";
import {findCheckOuts} from "./undo.js";

/**
 * @typedef {object} Choice A statement's subject, and its range: a month, some days, or a guest's stay.
 * @property {string} of
 * @property {string} name
 * @property {string} [period]
 * @property {string} [month]
 * @property {string} [first] A day such as 2026-11-23.
 * @property {string} [last]
 * @property {string} [stay] "this", "last", or the id of a stay.
 * @typedef {import("./phone.js").Phone} Phone
 * @typedef {Record<string, any>} Row StatementRow in openapi.json.
 * @typedef {Omit<import("./history_series.js").Report, "intervals">} Statement
 */

const CSV_COLUMNS = ["type", "of", "period", "seconds", "number", "call_id", "amount", "corrections", "text"];

/** @param {Choice} choice @param {AbortSignal} [signal] @returns {Promise<Statement>} */
export function fetchStatement({of, name, month, first, last, stay}, signal) {
    const range = stay ? {stay} : first ? {since: first, until: `${last} 24:00`} : {month};

    return request("GET", `statements/${name}`, {of, ...range}, undefined, {timeoutMs: HISTORY_TIMEOUT_MS, signal});
}

/** Uses the node's time zone, in which the range was chosen, if the browser knows it. @param {string} zone */
export function timeFormat(zone) {
    /** @type {Intl.DateTimeFormatOptions} */
    const style = {dateStyle: "medium", timeStyle: "short"};

    try {
        // A browser may take an abbreviation such as IST for another zone.
        return new Intl.DateTimeFormat([], {...style, timeZone: /\/|^UTC$/.test(zone) ? zone : undefined});
    } catch (error) {
        return new Intl.DateTimeFormat([], style);
    }
}

/** @param {number} [seconds] */
const durationText = seconds =>
    seconds === undefined ? "" : `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;

/** @param {(Node | string | number)[]} cells */
const tableRow = cells =>
    element("tr", {}, ...cells.map(cell => element("td", {}, typeof cell === "number" ? cell.toLocaleString() : cell)));

/**
 * @param {string} caption @param {string[]} titles
 * @param {(Node | string | number)[][]} rows @param {(string | number)[]} sums
 */
function table(caption, titles, rows, sums) {
    const head = element("tr", {}, ...titles.map(title => element("th", {scope: "col"}, title)));
    const body = element("tbody", {});

    rows.forEach(cells => body.append(tableRow(cells)));
    return element("table", {}, element("caption", {}, caption),
                   element("thead", {}, head), body, element("tfoot", {}, tableRow(["Total", ...sums])));
}

/** @param {Row} call */
const callText = ({number, text, call_id: id}) =>
    element("bdi", {}, number || text || "", id ? element("small", {title: "Id in Asterisk's call records"}, id) : "");

/** @param {Row} change */
const changeCells = ({type, text = "", corrections}) => [
    element("bdi", {}, type === "reset" ? "The total was reset" : text),
    corrections < 0 ? -corrections : "", corrections > 0 ? corrections : ""];

/** @param {Row[]} rows */
const totalOf = rows => ({calls: 0, amount: 0, ...rows.find(row => row.type === "total")});

/**
 * Returns the quota's unit, or "" if it is unknown. The outbound rules count minutes, but a site's own route may
 * count seconds under the same names, or keep credit in any unit.
 * @param {string} name @param {Row[]} rows @param {Phone} phone
 */
export function unitOf(name, rows, {terms}) {
    const call = rows.findLast(row => row.type === "call" && row.seconds > 1);
    const rulesHaveCredit = terms && ["yes", "no"].includes(String(terms.prepaid));

    if (call && UNITS[name] === "minute")
        return call.amount === call.seconds ? "second" : "minute";
    return name === PREPAID_QUOTA && !rulesHaveCredit ? "" : UNITS[name] || "";
}

/** Returns a unit as the title of a column. @param {string} unit @param {string} unknown */
const unitTitle = (unit, unknown) => unit ? `${unit[0].toUpperCase()}${unit.slice(1)}s` : unknown;

/**
 * Returns "" if there are no calls.
 * @param {string} caption @param {string} unit @param {Row[]} rows @param {Intl.DateTimeFormat} times
 */
export function callsTable(caption, unit, rows, times) {
    const calls = rows.filter(row => row.type === "call"), total = totalOf(rows);

    return calls.length === 0 ? "" : table(
        caption, ["Counted", "Call", "Length", unitTitle(unit, "Used")],
        calls.map(call => [times.format(call.time_ms), callText(call), durationText(call.seconds), call.amount]),
        [plural(total.calls, "call"), "", total.amount]);
}

/** @param {Row[]} changes @param {1 | -1} sign Selects the corrections to add up. */
const sumOf = (changes, sign) => changes.reduce((sum, {corrections = 0}) => sum + Math.max(0, sign * corrections), 0);

/**
 * A check-out sets a total to 0, which is neither a payment nor a charge.
 * @param {Row[]} changes @param {string} unit @param {Intl.DateTimeFormat} times
 */
function checkOutsTable(changes, unit, times) {
    const signed = (/** @type {number} */ amount) => amount.toLocaleString([], {signDisplay: "exceptZero"});

    return table("Check-outs", ["Time", "Reason", `Change in ${unit ? `${unit}s` : "amount"} used`],
                 changes.map(({time_ms: timeMs, text, corrections}) =>
                     [times.format(timeMs), element("bdi", {}, text), signed(corrections)]),
                 ["", signed(sumOf(changes, 1) - sumOf(changes, -1))]);
}

/**
 * Returns a table of the corrections and one of the check-outs, each only if there are any.
 * @param {string} caption @param {string} unit @param {Row[]} rows @param {Intl.DateTimeFormat} times
 */
export function correctionTables(caption, unit, rows, times) {
    const all = rows.filter(row => ["correction", "reset"].includes(row.type)), checkOuts = findCheckOuts(all);
    const changes = all.filter(row => !checkOuts.has(row)), title = unitTitle(unit, "Credit");

    return [changes.length > 0 && table(caption, ["Time", "Reason", `${title} added`, `${title} removed`],
                                        changes.map(change => [times.format(change.time_ms), ...changeCells(change)]),
                                        ["", sumOf(changes, -1), sumOf(changes, 1)]),
            checkOuts.size > 0 && checkOutsTable([...checkOuts], unit, times)].filter(Boolean);
}

/** @param {string} of @param {string} subject @param {Statement} statement @param {string} remark */
export function sheetHeading(of, subject, statement, remark = "") {
    const times = timeFormat(statement.time_zone);

    return element(
        "div", {}, element("h3", {}, "Statement of ", element("bdi", {}, of), `, ${subject}`),
        element("small", {}, `${times.format(statement.since_ms)} to ${times.format(statement.until_ms - 1)} ` +
                `(${times.resolvedOptions().timeZone})`),
        element("p", {className: "hint"}, remark));
}

/** @param {Statement} statement @param {Choice} choice @param {Phone} phone @param {HTMLSelectElement} [periodMenu] */
export function statementSheet(statement, {of, name, period}, phone, periodMenu) {
    const rows = rowsOfOnePeriod(statement.rows, period, periodMenu), times = timeFormat(statement.time_zone);
    const unit = unitOf(name, rows, phone);

    return element(
        "div", {className: "sheet"}, sheetHeading(of, name, statement),
        element("p", {className: "banner"}, gapsText(statement, "statement")),
        callsTable("Calls", unit, rows, times) || element("p", {}, "The log has no calls in this range."),
        ...correctionTables("Payments and other corrections", unit, rows, times));
}

/** @param {Statement} statement @param {Choice} choice */
export function downloadStatement(statement, {of, name, period}, incomplete = statement.incomplete) {
    /** @param {string | number} value */
    const cell = (value = "") => typeof value === "number" ? value : spreadsheetCell(value);
    const lines = rowsOfOnePeriod(statement.rows, period).map(row => [
        row.time_ms ? new Date(row.time_ms).toISOString() : "", ...CSV_COLUMNS.map(member => cell(row[member])),
        incomplete ? "incomplete" : ""].join("\t"));

    downloadForSpreadsheet(`${name}-${of.replace(/[^\w.-]/g, "_")}`,
                           [["time", ...CSV_COLUMNS, "remark"].join("\t"), ...lines]);
}
