// The amounts at the top of a statement's sheet, and in the cards of a phone's page.
import {sentence} from "./api.js";
import {element, plural} from "./dom.js";
import {HIDDEN_CHARGES, NO_ROUTE, chargeText, negated, totalChargeText} from "./money.js";

/**
 * @typedef {import("./money.js").Charged} Charged
 * @typedef {Charged & {route?: string, minutes: number, to_bill: number}} RouteSums
 *     The item without a route has the rest.
 * @typedef {Charged & {minutes: number, prepaid: number | null, to_bill: number, routes?: RouteSums[],
 *                       estimated?: number, not_collected?: number}} Sums
 */

/** @param {string} [route] */
export const routeTitle = route => route || "No route";

/** The node omits the routes if no call has one. @param {Sums} sums @returns {RouteSums[]} */
export const routesOf = sums => sums.routes || [sums];

/** The minutes beyond the credit are a debt, which nothing has paid for. @param {Sums & {debt?: number}} sums */
export const paidFromCredit = ({prepaid, debt = 0}) => prepaid && prepaid - debt;

/** @param {{debt?: number}[]} rows */
export function debtText(rows) {
    const minutes = rows.reduce((sum, row) => sum + (row.debt || 0), 0);

    return minutes === 0 ? "" : `Calls have exceeded their credit by ${plural(minutes, "minute")}. ` +
        "That debt is due at check-out, in addition to the minutes to bill.";
}

/** Returns the charge as an item of amountsList(), or no item if there is nothing to charge. @param {Sums} sums */
export const chargeAmounts = sums => "charge" in sums && sums.to_bill ? [["Charge", chargeText(sums)]] : [];

/** @param {RouteSums} sums */
const routeCharge = sums => !("charge" in sums) ? "" : sums.unpriced ? " (no price)"
    : sums.charge === null ? "" : ` (${chargeText(sums)})`;

/** @param {string[][]} amounts Pairs of a title and an amount. */
export const amountsList = amounts => element("dl", {}, ...amounts.map(([title, amount]) =>
    element("div", {}, element("dt", {}, title), element("dd", {}, amount))));

/** Returns "" if no route has minutes to bill. @param {{routes?: RouteSums[]}} sums */
export function routesList({routes = []}) {
    const billed = routes.filter(each => each.to_bill !== 0);

    return !billed.some(each => each.route) ? "" : element(
        "p", {className: "routes"}, element("small", {}, "To bill by route"),
        ...billed.flatMap(each => [" ", element(
            "span", {}, `${routeTitle(each.route)}: `, element("strong", {}, each.to_bill.toLocaleString()),
            routeCharge(each))]));
}

/** Names the routes that lack a price, in one sentence for all phones, or returns "". @param {Sums[]} rows */
export function unpricedText(rows) {
    const lacking = rows.flatMap(routesOf).filter(each => each.unpriced > 0);
    const routes = [...new Set(lacking.map(each => each.route || NO_ROUTE))].sort();
    const minutes = lacking.reduce((sum, each) => sum + each.unpriced, 0);

    return minutes === 0 ? "" : `No price applies to ${plural(minutes, "minute")} on the ` +
        `${routes.length === 1 ? "route" : "routes"} ${new Intl.ListFormat("en").format(routes)}.`;
}

/**
 * Returns a warning that says why a sheet has no charge for its minutes to bill, or "".
 * @param {import("./money.js").Priced} response @param {Partial<Sums>} sums
 */
export function chargeWarning({charges}, sums) {
    if (sums.charge === null)
        return element("p", {className: "banner"},
                       `The charge is unknown. ${unpricedText([sums]) || sentence(sums.charge_problem)}`);
    // The rights of the desk's token are no concern of the guest who gets the paper.
    return charges === "hidden" && sums.to_bill ? element("p", {className: "banner screen-only"}, HIDDEN_CHARGES) : "";
}

/** @param {Charged[]} items Their total follows an amount of minutes, if it is known. */
const orCharge = items => items.every(item => item.charge) ? `, or ${totalChargeText(items)}` : "";

/**
 * Says how much of a bill was on check-outs, so that nobody charges it twice. Returns "" if none was.
 * @param {(Sums & {checkedOut?: Charged & {to_bill: number}, changes?: object[]})[]} rows
 */
export function checkedOutText(rows) {
    const parts = rows.map(row => row.checkedOut).filter(Boolean);
    const [billed, all] = [parts, rows].map(items => items.reduce((sum, item) => sum + item.to_bill, 0));
    // The charge of the rest cannot be found by subtracting an amount that has changed.
    const hasChanges = rows.some(row => row.changes && row.changes.length > 0);

    if (billed === 0)
        return "";
    return `Check-outs have already billed ${billed.toLocaleString()} of the ${plural(all, "minute")} to bill` +
        `${orCharge(parts)}.` + (billed >= all ? ""
        : ` That leaves ${plural(all - billed, "minute")}` +
          `${hasChanges ? "" : orCharge([...rows, ...parts.map(negated)])}.`);
}

/** Identifies a row of a bill, where a phone has one for each user. @param {{of?: string, last_call_ms?: number}} row */
const keyOf = ({of, last_call_ms: lastCallMs}) => JSON.stringify([of, lastCallMs]);

/**
 * Returns a bill's rows, each with the part that check-outs have billed.
 * @param {import("./bill_minutes.js").Bill} bill @returns {import("./bill_minutes.js").Row[]}
 */
export function rowsWithCheckedOut({rows, checked_out: checkedOut, changed_check_outs: changes = []}) {
    const parts = new Map((checkedOut ? checkedOut.rows : []).map(part => [keyOf(part), part]));

    return rows.map(row => ({...row, checkedOut: row.checked_out || parts.get(keyOf(row)),
                             changes: changes.filter(({of, label}) => of === row.of && label === row.label)}));
}
