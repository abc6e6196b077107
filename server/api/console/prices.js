// The dialog that lists, sets, corrects and undoes the routes' prices. The node decides which calls a change affects,
// and the dialog gets its questions from a preview of that change.
import {HISTORY_TIMEOUT_MS, may, mayHistory, request, sentence} from "./api.js";
import {changesText} from "./bill_changes.js";
import {$, confirmAction, element, formatTime, onClick, openDialog, questionsOf, setOptions, setText,
        showError} from "./dom.js";
import {NO_ROUTE, PRICES_LIST, moneyText} from "./money.js";
import {MINUTES_QUOTA} from "./quota_totals.js";
import {routesOf} from "./sheet_amounts.js";

/**
 * @typedef {{route: string, site: string | null, since_ms: number | null, until_ms: number | null,
 *            price: string | null, currency: string | null, state: "past" | "current" | "scheduled",
 *            can_undo: boolean}} Price
 * @typedef {Price & {status: string, changed: boolean, message: string, standard_route?: boolean, replaces?: Price,
 *                    warnings?: {type: string, message: string}[]}} PriceChange
 * @typedef {{route: string, lacksPrice: boolean}} RouteUse
 */

/** The dialog offers the routes on the bill of this time, which covers the current month and the last. */
const LISTED_SINCE = "62d";
/** A check-out stores its amount for whole months, and its stay may have begun long before. */
const LOOK_BACK_MS = 92 * 24 * 3600 * 1000;

const dialog = $("#prices"), fields = $("form", dialog).elements, correctButton = $("#prices-correct");
/** @type {Price[]} */
let prices = [];
/** @type {Promise<RouteUse[] | null>} It is null if the calls could not be read. */
let recentUses = Promise.resolve(null);
/** @type {Price | null} The price that the form corrects, or null if it sets a new one. */
let corrected = null;

const maySet = () => may("write", PRICES_LIST);

/** A token that can only read prices has no use for the dialog until there is one. @param {boolean} hasPrices */
export const offersPrices = hasPrices => may("read", PRICES_LIST) && (hasPrices || maySet());

/** Returns a text that changes with any price, and so with the charges. @returns {Promise<string>} */
export const fetchPricesRevision = async () => !may("read", PRICES_LIST) ? ""
    : request("GET", "prices").then(listing => JSON.stringify(listing.prices), () => "");

/** @param {{route: string, site: string | null}} price */
const subjectOf = ({route, site}) => site ? `${route} at the site ${site}` : route;

/** @param {PriceChange} change */
const warningsOf = ({warnings = []}) => warnings.map(warning => sentence(warning.message));

/** @returns {Promise<RouteUse[] | null>} */
async function fetchUses() {
    if (!mayHistory(MINUTES_QUOTA))
        return null;
    /** @type {import("./bill_minutes.js").Bill} */
    const {rows} = await request("GET", "bill", {since: LISTED_SINCE, prices: true}, undefined,
                                 {timeoutMs: HISTORY_TIMEOUT_MS});

    return rows.flatMap(row => routesOf(row).map(({route, to_bill: toBill, unpriced = toBill}) =>
        ({route: route || NO_ROUTE, lacksPrice: unpriced > 0})));
}

/** @param {PriceChange} change */
function report(change) {
    setText($("#prices-status"), [sentence(change.message), change.status !== "FINAL" &&
                                  "Not all nodes have confirmed this yet."].filter(Boolean).join(" "));
}

/**
 * Reports a change of the prices from `sinceMs` on, and then the check-outs that have charged other amounts.
 * @param {PriceChange} change @param {number} sinceMs
 */
async function reportCorrection(change, sinceMs) {
    const since = new Date(Math.max(0, sinceMs - LOOK_BACK_MS)).toISOString(), status = $("#prices-status");

    report(change);
    if (!mayHistory(MINUTES_QUOTA))
        return;
    const reported = status.textContent;
    const text = await request("GET", "bill", {since, prices: true}, undefined, {timeoutMs: HISTORY_TIMEOUT_MS}).then(
        ({changed_check_outs: changes = []}) => changesText(changes.filter(each => each.until_ms >= sinceMs)),
        error => `The check-outs that this changes could not be read. ${error.message}`);

    if (text && status.textContent === reported)
        setText(status, `${reported}\n${text}`);
}

/** A change may have been saved although its request has failed. */
const reload = () => void load();

/** @param {Price} price */
async function confirmUndo(price) {
    // The time selects the price, so that a retry cannot delete a second one.
    const options = {route: price.route, site: price.site || "", since_ms: String(price.since_ms || 0)};
    /** @type {PriceChange} */
    const preview = await request("DELETE", "prices", {...options, preview: true});
    const calls = price.since_ms ? `The calls since ${formatTime(price.since_ms)}` : "All its calls";
    const effect = price.state === "scheduled" ? "This price has not applied to any call yet."
        : `${calls} will ${preview.price ? `cost ${moneyText(preview.price, preview.currency)} a minute`
            : "have no price"}. That also changes bills that were already printed.`;

    confirmAction("Undo", `the price of ${subjectOf(price)}`, [effect, ...warningsOf(preview)].join(" "),
                  async () => void reportCorrection(await request("DELETE", "prices", options).finally(reload),
                                                    price.since_ms || 0));
}

/** @param {string} subject @param {string} amount @param {string} detail @param {(Node | string)[]} actions */
const row = (subject, amount, detail, ...actions) => element("li", {}, element(
    "div", {}, element("p", {className: "usage"}, element("bdi", {className: "key"}, subject),
                       element("span", {}, amount)), element("small", {}, detail)),
    maySet() ? element("span", {className: "actions"}, ...actions) : "");

/** @param {Price} price */
const periodOf = ({since_ms: sinceMs, until_ms: untilMs, state}) =>
    !sinceMs ? (untilMs ? `until ${formatTime(untilMs)}` : "at any time")
        : untilMs ? `from ${formatTime(sinceMs)} until ${formatTime(untilMs)}`
            : `${state === "scheduled" ? "from" : "since"} ${formatTime(sinceMs)}`;

/** A correction does not apply from now on, as the form's hint says of a new price. @param {Price | null} price */
function setCorrected(price) {
    corrected = price;
    $("#prices-hint").hidden = Boolean(price) || !maySet();
}

/** Fills in the form for a route. @param {string} route @param {Price | null} [price] The price to correct. */
function choose(route, price = null) {
    fields.route.value = route;
    if (price) {
        fields.site.value = price.site || "";
        fields.currency.value = price.currency || fields.currency.value;
    }
    fields.route.dispatchEvent(new Event("input", {bubbles: true}));
    setCorrected(price);
    setText($("#prices-status"), !price ? "" : `Enter the right price of ${subjectOf(price)}` +
        `${price.since_ms || price.until_ms ? ` ${periodOf(price)}` : ""}.`);
    fields.price.focus();
}

/** @param {Price} price */
function priceRow(price) {
    const {route, site, state} = price, period = periodOf(price);
    const undo = element("button", {type: "button", ariaLabel: `Undo the price of ${subjectOf(price)}`}, "Undo");
    const correct = element("button", {type: "button", ariaLabel: `Correct the price of ${subjectOf(price)} ${period}`,
                                       onclick: () => choose(route, price)}, "Correct");

    onClick(undo, () => confirmUndo(price).catch(error => showError(dialog, error)));
    return Object.assign(
        row(route, price.price === null ? "Invalid" : moneyText(price.price, price.currency),
            `${period[0].toUpperCase()}${period.slice(1)}${site ? `, only at the site ${site}` : ""}`,
            correct, price.can_undo ? undo : ""), {className: state});
}

/** @param {string} route */
const unpricedRow = route => Object.assign(
    row(route, "No price", route === NO_ROUTE ? "Minutes that were counted without a route" : "",
        element("button", {type: "button", ariaLabel: `Set the price of ${route}`, onclick: () => choose(route)},
                "Set")),
    {className: "unpriced"});

/** @param {RouteUse[]} uses */
function showRows(uses) {
    const namesOf = (/** @type {{route: string}[]} */ items) => [...new Set(items.map(item => item.route))].sort();

    $("ul", dialog).replaceChildren(...prices.map(priceRow),
                                    ...namesOf(uses.filter(use => use.lacksPrice)).map(unpricedRow));
    $("#price-routes").replaceChildren(...namesOf([...prices, ...uses]).map(route => new Option(route)));
}

/** Offers the currency of the chosen site, or else that of the general prices. */
function suggestCurrency() {
    const [price] = [fields.site.value, ""].flatMap(site =>
        prices.filter(each => (each.site || "") === site && each.currency && each.state === "current"));

    if (price)
        fields.currency.value = price.currency;
}

/** Shows the prices at once, and the routes without a price when the log has been read. */
async function load() {
    const uses = recentUses = fetchUses().catch(() => null);

    dialog.classList.add("loading");
    try {
        const listing = await request("GET", "prices");

        if (uses !== recentUses)
            return;
        prices = listing.prices;
        setOptions(fields.site, [["", "All sites"], ...listing.sites.map(site => [site, `Only ${site}`])],
                   listing.sites.includes(fields.site.value) ? fields.site.value : "");
        fields.site.closest("label").hidden = listing.sites.length === 0;
        if (fields.currency.value === "")
            suggestCurrency();
        showRows([]);
        const found = await uses;
        if (uses === recentUses && found)
            showRows(found);
    } catch (error) {
        showError(dialog, error);
    }
    if (uses === recentUses)
        dialog.classList.remove("loading");
}

/** Returns a warning that the route may be misspelled, or "". @param {PriceChange} change */
async function unusedRouteWarning(change) {
    if (change.standard_route || !mayHistory(MINUTES_QUOTA))
        return "";
    // A price can be set although the log cannot be read.
    const {warning} = await request("GET", "prices/check", {route: change.route, site: change.site || ""}, undefined,
                                    {timeoutMs: HISTORY_TIMEOUT_MS}).catch(() => ({warning: null}));

    return warning ? `${sentence(warning)} Check the spelling.` : "";
}

/** @param {Price} old @param {PriceChange} change */
const correctionText = (old, change) =>
    `${old.since_ms || old.until_ms ? `The calls ${periodOf(old)}` : "All calls on this route"} will cost ` +
    `${moneyText(change.price, change.currency)} a minute. That also changes bills that were already printed.`;

/** @param {Price} old @param {PriceChange} change */
const replacementText = (old, change) => `The price ${moneyText(old.price, old.currency)} was set less than a day ` +
    `ago. Does ${moneyText(change.price, change.currency)} correct it, also for the calls that it has covered, or ` +
    "apply only from now on?";

/** Shows the two answers to replacementText(), or hides them. @param {Price} [old] */
function offerCorrection(old) {
    correctButton.hidden = !old;
    correctButton.onclick = () => {
        setCorrected(old);
        $("form", dialog).requestSubmit();
    };
    if (old)
        setText($(".primary", dialog), "Only from now on");
}

function endCorrection() {
    setCorrected(null);
    offerCorrection();
}

/** @param {(question: string) => boolean} isConfirmed */
async function setPrice(isConfirmed) {
    const correctsAtOnce = corrected && !correctButton.hidden;
    const options = Object.fromEntries(["route", "price", "currency", "site"]
        .map(name => [name, fields[name].value.trim()]).filter(([, value]) => value !== ""));
    // A symbol such as $ can stand for several currencies.
    const [symbol] = /\p{Sc}/u.exec(options.price || "") || [];

    setText($("#prices-status"), "");
    if (symbol)
        throw new Error(`Enter the price without ${symbol}. The field Currency takes three letters, such as EUR.`);
    const correction = corrected && {since: new Date(corrected.since_ms || 0).toISOString(), force: true};
    /** @type {PriceChange} */
    const preview = await request("PUT", "prices", {}, {...options, ...correction, preview: true});
    const {replaces} = preview;
    // A corrected price has a successor as a matter of course.
    const warnings = warningsOf({...preview, warnings: (preview.warnings || [])
        .filter(({type}) => !corrected || type !== "later_price")});
    const questions = corrected ? [correctionText(corrected, preview), ...warnings]
        : [await unusedRouteWarning(preview), ...warnings, replaces && replacementText(replaces, preview)];

    if (!correctsAtOnce && !isConfirmed(questions.filter(Boolean).join("\n")))
        return offerCorrection(replaces);
    const change = await request("PUT", "prices", {}, {...options, ...correction}).finally(reload);

    if (correction)
        reportCorrection(change, Date.parse(correction.since));
    else
        report(change);
    isConfirmed("");
    endCorrection();
    fields.route.value = fields.price.value = "";
    fields.route.focus();
}

export function openPrices() {
    const isConfirmed = questionsOf(dialog, "Set price");

    $("form", dialog).reset();
    endCorrection();
    $("ul", dialog).replaceChildren();
    setText($("#prices-status"), "");
    for (const each of dialog.querySelectorAll(".sets-price"))
        each.hidden = !maySet();
    // The dialog stays open, because a site has several routes to price.
    openDialog(dialog, () => setPrice(isConfirmed).then(() => false));
    load();
}

fields.site.onchange = suggestCurrency;
// An edit withdraws the question. Another route or site also ends the correction of a price.
dialog.addEventListener("input", ({target}) => {
    if (corrected && (!correctButton.hidden || target === fields.route || target === fields.site)) {
        setCorrected(null);
        setText($("#prices-status"), "");
    }
    offerCorrection();
});
