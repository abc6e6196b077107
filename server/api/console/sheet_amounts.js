// The amounts at the top of a statement's sheet, and in the cards of a phone's page.
import {element} from "./dom.js";

/**
 * @typedef {{route?: string, minutes: number, to_bill: number}} RouteSums The item without a route has the rest.
 * @typedef {{minutes: number, prepaid: number | null, to_bill: number, routes?: RouteSums[]}} Sums
 */

/** @param {string} [route] */
export const routeTitle = route => route || "No route";

/** @param {string[][]} amounts Pairs of a title and an amount. */
export const amountsList = amounts => element("dl", {}, ...amounts.map(([title, amount]) =>
    element("div", {}, element("dt", {}, title), element("dd", {}, amount))));

/** Returns "" if no route has minutes to bill. @param {{routes?: RouteSums[]}} sums */
export function routesList({routes = []}) {
    const billed = routes.filter(each => each.to_bill !== 0);

    return !billed.some(each => each.route) ? "" : element(
        "p", {className: "routes"}, element("small", {}, "To bill by route"),
        ...billed.flatMap(each => [" ", element(
            "span", {}, `${routeTitle(each.route)}: `, element("strong", {}, each.to_bill.toLocaleString()))]));
}
