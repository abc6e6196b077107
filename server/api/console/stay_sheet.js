// Reads the statements of a guest's stay, and lays them out as one sheet. The node decides where a stay begins and
// ends, and how many minutes are to be billed.
import {mayHistory, sentence} from "./api.js";
import {gapsText, isIncomplete, rowsOfOnePeriod} from "./billing.js";
import {downloadForSpreadsheet, spreadsheetCell} from "./csv.js";
import {element} from "./dom.js";
import {MINUTES_QUOTA, PREPAID_QUOTA, UNITS, inUnits} from "./quota_totals.js";
import {CSV_HEADER, callsTable, correctionsTable, csvLine, fetchStatement, fileName, sheetHeading,
        timeFormat} from "./statement_sheet.js";

/**
 * @typedef {{id: string, from_ms: number | null, until_ms: number | null, by: string | null, quota: string,
 *            began: string, minutes: number | null, prepaid: number | null, to_bill: number | null,
 *            cleared: Record<string, number>, incomplete: boolean, refusal?: string}} Stay Stay in openapi.json.
 * @typedef {import("./statement_sheet.js").Statement & {name: string, stay: Stay}} Part The statement of one quota.
 * @typedef {{stay: Stay, parts: Part[]}} StayStatements
 * @typedef {import("./phone.js").Phone} Phone
 */

const READ_ATTEMPTS = 3;
/** @type {Record<string, string>} */
const BEGINNINGS = {
    reset: "This stay begins at a reset of the phone's total.",
    deletion: "This stay begins where the phone's total was deleted.",
    log: "The log has no earlier check-out, so this stay begins where the log does.",
};
/** @type {Record<string, string[]>} The captions of a quota's calls and of its corrections. */
const CAPTIONS = {
    __proto__: null,
    [MINUTES_QUOTA]: ["Calls", "Top-ups and resets of the monthly minutes"],
    [PREPAID_QUOTA]: ["Calls paid from credit", "Payments and other corrections"],
};

/**
 * Reads the stay's minutes and credit, the quota by which it is billed, and the chosen quota.
 * @param {import("./statement_sheet.js").Choice} choice @param {AbortSignal} [signal]
 * @returns {Promise<StayStatements>}
 */
export async function fetchStay(choice, signal, attempts = READ_ATTEMPTS) {
    const names = new Set([MINUTES_QUOTA, PREPAID_QUOTA, choice.name].filter(mayHistory)), parts = [];

    for (const name of names) {
        const statement = await fetchStatement({...choice, name}, signal);

        parts.push({...statement, name, rows: rowsOfOnePeriod(statement.rows, name === PREPAID_QUOTA ? "none" : "")});
        if (mayHistory(statement.stay.quota))
            names.add(statement.stay.quota);
    }
    // After a call or a check-out between two requests, the parts would not add up.
    if (new Set(parts.map(({stay}) => [stay.from_ms, stay.minutes, stay.prepaid].join())).size === 1)
        return {stay: parts.at(-1).stay, parts};
    if (attempts === 1)
        throw new Error("Calls were counted while the stay was being read. Try again.");
    return fetchStay(choice, signal, attempts - 1);
}

/** @param {Part} part */
const callsOf = part => part.rows.filter(row => row.type === "call");

/** Returns true for minutes whose calls were all paid from credit. @param {Part} part @param {Part[]} parts */
function repeatsCredit(part, parts) {
    const ids = (/** @type {Part} */ each) => callsOf(each).map(call => [call.call_id, call.amount]).join();

    return part.name === MINUTES_QUOTA && parts.some(each => each.name === PREPAID_QUOTA && ids(each) === ids(part));
}

/**
 * Returns pairs of a label and an amount. A closed stay has the balance that its check-out stored.
 * @param {StayStatements} statements @param {Phone} phone
 */
function sumsOf({stay, parts}, phone) {
    const isOpen = stay.until_ms === null, when = isOpen ? "now" : "at check-out";
    // A site's own quota is credit if it has no period.
    const own = [...phone.balances, ...parts.flatMap(({name, rows}) => rows.map(({period}) => ({name, period})))];
    const credit = own.some(each => each.name === stay.quota && each.period === "none") && !(stay.quota in UNITS)
        ? stay.quota : PREPAID_QUOTA;
    const totals = isOpen ? phone.stay.totals : Object.entries(stay.cleared).map(([name, amount]) => ({name, amount}));

    return [...stay.prepaid ? [["Paid from credit", inUnits(stay.prepaid, credit)]] : [],
            ...totals.filter(({name, amount}) => amount && name === credit).map(({name, amount}) =>
                [`${amount < 0 ? "Credit" : "Debt"} ${when}`, inUnits(Math.abs(amount), name)]),
            ...stay.to_bill || (stay.to_bill === 0 && stay.quota === MINUTES_QUOTA)
                ? [["To bill", inUnits(stay.to_bill, MINUTES_QUOTA)]] : []];
}

/** @param {StayStatements} statements @param {Phone} phone */
export function staySheet({stay, parts}, phone) {
    const times = timeFormat(parts[0].time_zone);
    const captions = (/** @type {string} */ name) => CAPTIONS[name] || [`Calls in ${name}`, `Corrections of ${name}`];
    const warnings = new Set([
        stay.refusal && sentence(stay.refusal),
        stay.to_bill && !mayHistory(MINUTES_QUOTA) &&
            `The calls to bill are not listed, because your token lacks the right history on ${MINUTES_QUOTA}.`,
        stay.incomplete && "The log no longer has the start of this stay, so its first calls may be missing.",
        ...parts.map(part => gapsText(part, "statement"))]);
    const remarks = [!stay.incomplete && BEGINNINGS[stay.began],
                     stay.until_ms === null ? "Not checked out yet." : stay.by && `Checked out by ${stay.by}.`];

    return element(
        "div", {className: "sheet"},
        sheetHeading(phone.phone, "one stay", {...parts[0], since_ms: stay.from_ms || parts[0].since_ms},
                     remarks.filter(Boolean).join(" ")),
        element("p", {className: "banner"}, [...warnings].filter(Boolean).join(" ")),
        element("dl", {}, ...sumsOf({stay, parts}, phone).map(([label, amount]) =>
            element("div", {}, element("dt", {}, label), element("dd", {}, amount)))),
        stay.refusal || stay.to_bill || parts.some(part => callsOf(part).length > 0) ? ""
            : element("p", {}, "The log has no calls in this stay."),
        ...parts.filter(part => !repeatsCredit(part, parts))
            .map(({name, rows}) => callsTable(captions(name)[0], name, rows, times)),
        ...parts.map(({name, rows}) => correctionsTable(captions(name)[1], name, rows, times)));
}

/** The file has the columns of a statement, and then the quota. @param {StayStatements} statements @param {string} of */
export function downloadStay({stay, parts}, of) {
    const lacksCalls = stay.incomplete || Boolean(stay.refusal);
    const lines = parts.flatMap(part => part.rows.map(row =>
        `${csvLine(row, lacksCalls || isIncomplete(part))}\t${spreadsheetCell(part.name)}`));

    downloadForSpreadsheet(fileName("stay", of), [`${CSV_HEADER}\tquota`, ...lines]);
}
