// Matches the counts of credit with the calls that they have paid for, so that a sheet lists each call once. This
// changes no amount: the node decides how much credit has paid, and matches are shown only if they add up to that.

/** @typedef {import("./statement_sheet.js").Row} Row */

// These two are those of replica/billing/stay_calls.c.
const LATE_COUNT_MS = 10 * 60000, LENGTH_TOLERANCE_S = 2;

/** @param {Row[]} rows */
export const callsIn = rows => rows.filter(row => row.type === "call");

/** @param {Row[]} calls */
export const amountOf = calls => calls.reduce((sum, call) => sum + call.amount, 0);

/**
 * Pairs each count of credit with the nearest unpaired call that has the same key and length.
 * @param {Row[]} calls @param {Row[]} credits @param {(row: Row) => unknown} keyOf A row without a key is skipped.
 * @param {Map<Row, Row>} pairs The count of credit of each call. It gets the new pairs.
 */
function pair(calls, credits, keyOf, pairs) {
    const paired = new Set(pairs.values()), byInterval = new Map();
    /** @param {Row} row @param {number} offset */
    const intervalOf = (row, offset) => `${Math.floor(row.time_ms / LATE_COUNT_MS) + offset} ${keyOf(row)}`;

    for (const call of calls.filter(keyOf))
        byInterval.set(intervalOf(call, 0), [...byInterval.get(intervalOf(call, 0)) || [], call]);
    for (const credit of credits.filter(each => keyOf(each) && !paired.has(each))) {
        const distance = (/** @type {Row} */ call) => Math.abs(call.time_ms - credit.time_ms);
        const [nearest] = [-1, 0, 1].flatMap(offset => byInterval.get(intervalOf(credit, offset)) || [])
            .filter(call => !pairs.has(call) && distance(call) <= LATE_COUNT_MS &&
                            Math.abs((call.seconds || 0) - (credit.seconds || 0)) <= LENGTH_TOLERANCE_S)
            .sort((a, b) => distance(a) - distance(b));

        if (nearest)
            pairs.set(nearest, credit);
    }
}

/**
 * Returns the rows of minutes, in which a call has `paid` if credit is known to have paid for it, and the counts of
 * credit that are of other calls.
 * @param {Row[]} minutes @param {Row[]} credit The rows of two statements.
 * @param {number} paid The minutes that credit has paid for, according to the node.
 */
export function joinCredit(minutes, credit, paid) {
    const calls = callsIn(minutes), credits = callsIn(credit), pairs = new Map();
    const paidOf = (/** @type {Row} */ call) => Math.min(call.amount, pairs.get(call).amount);
    const matched = () => [...pairs.keys()].reduce((sum, call) => sum + paidOf(call), 0);

    // The legs of a Local channel have different ids, and older counts have none.
    for (const keyOf of [row => row.call_id, row => row.amount])
        if (matched() < paid)
            pair(calls, credits, keyOf, pairs);
    const paired = new Set(pairs.values());
    return {rows: matched() !== paid ? minutes : minutes.map(row => pairs.has(row) ? {...row, paid: paidOf(row)} : row),
            others: amountOf(credits) <= paid ? [] : credits.filter(each => !paired.has(each))};
}
