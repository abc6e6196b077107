// The statement on a phone's page, with its controls. The URL holds the choice, as in
// #phone?of=302&name=prepaid&month=2026-11 or #phone?of=302&stay=last.
import {HISTORY_TIMEOUT_MS, mayHistory, request} from "./api.js";
import {isMonth, monthBefore, monthOptions, monthText} from "./billing.js";
import {offerCorrections} from "./call_corrections.js";
import {hideOutdatedAmounts, loadOpenStay, showCurrentAmounts} from "./current_amounts.js";
import {$, element, notify, onClick, plural, refresh, setOptions, showError, urlOptions, viewUrl} from "./dom.js";
import {hideLastStay, hideOutdatedStay, loadLastStay} from "./last_stay.js";
import {fetchMonth, monthSheet, monthSummary} from "./month_sheet.js";
import {LOCK_QUOTA, MINUTES_QUOTA, PREPAID_QUOTA, UNITS} from "./quota_totals.js";
import {downloadStatement, timeFormat} from "./statement_sheet.js";
import {downloadStay, fetchStay, hasGuests, staySheet} from "./stay_sheet.js";

/** @typedef {import("./statement_sheet.js").Choice} Choice @typedef {import("./phone.js").Phone} Phone */

const ONE_USER = "user";
const THIS_STAY = ["this", "This stay"], OLDER_STAYS = ["older", "Show older stays…"];

const panel = $("#statement"), form = $("form", panel), fields = form.elements, sheet = $("#statement-sheet");
let loading = new AbortController();
/** @type {{choice: Choice, phone: Phone, read: number} | null} What the sheet shows, and the phone at that time. */
let shown = null;
let latestRead = 0;
/** The phone whose older stays the user has requested, and the menu's current choice and value. */
let listsAllOf = "", menu = {choice: /** @type {Choice} */ ({}), value: ""};

/** Returns "" if the token may see none of the quotas by which a phone is billed. @param {Phone} phone */
const defaultQuota = ({stay}) => [stay.quota, MINUTES_QUOTA, PREPAID_QUOTA].find(mayHistory) || "";

/** A key that only a site's own quotas count would get an empty statement of minutes. @param {Phone} phone */
function initialQuota(phone) {
    const {balances, terms, stay} = phone, billed = defaultQuota(phone);
    const isBilled = billed &&
        (stay.since_ms || (terms && terms.minutes !== "unset") || balances.some(each => each.name === billed));
    const own = balances.find(({name, amount}) => amount && !(name in UNITS) && name !== LOCK_QUOTA && mayHistory(name));

    return own && !isBilled ? own.name : billed;
}

/**
 * Returns the quotas to choose from, the phone's own first. It may have used others in periods that have ended.
 * @param {Phone} phone
 */
async function quotaNames(phone) {
    /** @type {{quotas: {name: string, keyed: boolean}[]}} */
    const {quotas} = await request("GET", "usage");
    const items = [{name: defaultQuota(phone)}, ...phone.balances, ...quotas.filter(quota => quota.keyed), urlOptions()];

    return [...new Set(items.map(item => item.name || ""))].filter(name => /^[\w.-]+$/.test(name) && mayHistory(name));
}

function showDayFields() {
    for (const field of [fields.first, fields.last])
        field.hidden = field.disabled = fields.range.value !== "days";
}

/** @param {Choice} choice @param {string[][]} stays Pairs of id and label. @param {string} selected */
function showRanges(choice, stays, selected) {
    const {month, stay} = choice;
    const unlisted = !stay || stays.some(([id]) => id === stay) ? [] : [[stay, "Earlier stay"]];
    const user = choice.from ? [[ONE_USER, `One user in ${monthText(month)}`]] : [];

    setOptions(fields.range, [...user, ...stays, ...unlisted, ["days", "Choose days…"], ...monthOptions(month)],
               selected);
    menu = {choice, value: selected};
}

/** @param {Choice} choice @param {string[]} names */
function showControls(choice, names) {
    const {name, month, first = "", last = "", stay} = choice;

    setOptions(fields.quota, [...name ? [] : [["", "Choose a quota"]], ...names.map(each => [each, each])], name);
    showRanges(choice, [THIS_STAY, OLDER_STAYS], stay || (first ? "days" : choice.from ? ONE_USER : month));
    fields.first.value = first;
    fields.last.value = last;
    showDayFields();
}

/** @param {string} text */
function showPlaceholder(text) {
    $("#statement-print").disabled = $("#statement-download").disabled = true;
    sheet.replaceChildren(element("p", {className: "hint"}, text));
}

/** @param {Phone} phone */
const totalsOf = ({balances}) => JSON.stringify(balances.map(({name, period, amount}) => [name, period, amount]));

/** Reads the statement again if a call or a correction has changed a total. @param {Phone} phone */
export function updateStatement(phone) {
    if (shown && totalsOf(shown.phone) !== totalsOf(phone))
        showSheet(phone, shown.choice, loading.signal).catch(() => {}); // The next poll tries again.
}

/** A call may have ended since the last poll. */
async function printCurrent() {
    const {signal} = loading, {choice} = shown;

    await showSheet(await request("GET", "phone", {phone: choice.of}), choice, signal);
    print();
}

/**
 * Shows the amounts below the phone's buttons. A user who has chosen a month sees only that month's.
 * @param {Phone} phone @param {Choice} choice @param {any} statement That of the sheet. @param {AbortSignal} signal
 */
async function showAmounts(phone, choice, statement, signal) {
    const {month, first, last} = urlOptions(), stay = choice.stay ? statement : undefined;

    if (statement.bill && (month || first)) {
        hideLastStay();
        return showCurrentAmounts(first ? `${first} to ${last}` : monthText(choice.month),
                                  monthSummary(statement, choice, phone));
    }
    await loadOpenStay(phone, defaultQuota(phone), stay, signal);
    await loadLastStay(phone, defaultQuota(phone), stay, signal);
}

/** @param {Phone} phone @param {Choice} choice @param {AbortSignal} signal */
async function showSheet(phone, choice, signal) {
    const read = ++latestRead, statement = await (choice.stay ? fetchStay : fetchMonth)(choice, signal);

    signal.throwIfAborted();
    if (shown && shown.read > read)
        return;
    shown = {choice, phone, read};
    fields.period.hidden = true;
    sheet.replaceChildren(choice.stay ? staySheet(statement, phone)
        : monthSheet(statement, choice, phone, fields.period));
    offerCorrections(sheet, choice);
    $("#statement-print").disabled = $("#statement-download").disabled = false;
    $("#statement-download").onclick = () => (choice.stay ? downloadStay : downloadStatement)(statement, choice);
    await showAmounts(phone, choice, statement, signal);
}

/**
 * Adds the closed stays to the menu: those of the last 31 days, or on request all, which reads the whole log.
 * @param {Choice} choice @param {AbortSignal} signal @returns {Promise<number | undefined>} Their number, if it has succeeded.
 */
async function listStays(choice, signal) {
    const since = listsAllOf === choice.of ? "" : "31d";

    try {
        const {stays} = await request("GET", "phone/stays", {phone: choice.of, since}, undefined,
                                      {timeoutMs: HISTORY_TIMEOUT_MS, signal});
        const times = timeFormat(), closed = stays.slice(1).map((/** @type {any} */ stay) =>
            [stay.id, `Stay until ${times.format(stay.until_ms)}`]);

        if (!signal.aborted && (!since || listsAllOf !== choice.of))
            showRanges(choice, [THIS_STAY, ...closed, ...since && stays.at(-1).from_ms ? [OLDER_STAYS] : []],
                       fields.range.value);
        return closed.length;
    } catch (error) {
        if (!signal.aborted)
            showError(panel, `Earlier stays could not be listed. ${error.message}`);
    }
}

async function listOlderStays() {
    fields.range.value = menu.value;
    listsAllOf = menu.choice.of;
    notify("Reading the log…");
    const count = await listStays(menu.choice, loading.signal);

    if (count !== undefined)
        notify(`The menu now lists all stays. The log has ${plural(count, "earlier stay")}.`);
}

/** @param {Phone} phone @param {AbortSignal} signal */
async function showStatement(phone, signal) {
    const names = await quotaNames(phone), given = urlOptions();
    const hasRange = given.stay || given.month || given.first;
    const choice = {period: phone.top_up ? phone.top_up.period : "",
                    stay: !hasRange && hasGuests(phone) ? "this" : "", ...given, of: phone.phone,
                    name: names.includes(given.name) ? given.name : initialQuota(phone),
                    month: isMonth(given.month) ? given.month : monthBefore(0)};

    signal.throwIfAborted();
    panel.hidden = names.length === 0;
    if (panel.hidden)
        return;
    showControls(choice, names);
    if (!choice.name)
        return showPlaceholder("Choose a quota.");
    await showSheet(phone, choice, signal);
    if (defaultQuota(phone) && (hasGuests(phone) || listsAllOf === choice.of))
        await listStays(choice, signal);
}

/** @param {Phone} phone */
export function loadStatement(phone) {
    loading.abort();
    const {signal} = loading = new AbortController();

    shown = null;
    hideOutdatedAmounts(phone);
    hideOutdatedStay(phone);
    showPlaceholder("Reading the log…");
    showError(panel, "");
    return showStatement(phone, signal).catch(error => {
        if (signal.aborted)
            return;
        sheet.replaceChildren();
        showError(panel, error);
    });
}

/** @param {Event} event */
function showChoice(event) {
    const {of, month, from, to} = urlOptions(), range = fields.range.value;
    const [first, last] = [fields.first.value, fields.last.value].sort();
    const url = viewUrl("phone", {of, name: fields.quota.value, period: fields.period.hidden ? "" : fields.period.value,
                                  ...range === "days" ? {first, last} : range === ONE_USER ? {month, from, to}
                                      : isMonth(range) ? {month: range} : {stay: range}});

    event.preventDefault();
    if (range === OLDER_STAYS[0])
        return void listOlderStays();
    menu.value = range;
    showDayFields();
    if (!form.checkValidity())
        return;
    if (url === location.hash)
        refresh();
    location.replace(url);
}

form.onsubmit = fields.quota.onchange = fields.period.onchange = fields.range.onchange = showChoice;
onClick($("#statement-print"), printCurrent);
addEventListener("hashchange", () => loading.abort());
