// The views of call limits and quotas.
import {listAll, may, mayHistory, nodeZone, request} from "./api.js";
import {openTopUp} from "./corrections.js";
import {$, element, formatTime, historyLink, periodText, phoneLink, plural, renderRows, rowButton, setText,
        viewUrl} from "./dom.js";
import {labelElement, readLabels, withLabels} from "./labels.js";
import {MANUAL_LOCK_NOTE, UNLOCK_ADVICE} from "./locks.js";
import {openNewKey} from "./new_key.js";
import {markQuotas} from "./quota_marks.js";
import {confirmReset} from "./quota_reset.js";
import {previewerOfTotal} from "./payments.js";
import {LOCK_QUOTA, MINUTES_QUOTA, PREPAID_QUOTA, UNITS, amountText} from "./quota_totals.js";
import {SearchView, searchTerms} from "./search.js";
import {latestToday} from "./today.js";
import {isBookkeeping} from "./trunks.js";

/**
 * @typedef {import("./api.js").Item & {amount: number, max?: number}} Usage
 * @typedef {Usage & {period: string, ends_ms?: number, last_ends_ms?: number, prepaid?: boolean}} Quota
 * @typedef {import("./quota_marks.js").Marks} Marks
 * @typedef {{kind: string, name: string, denied_today: number, last_denied_ms?: number | null}} Denials
 *     `kind` is limit, quota, or the cause of a refusal by the outbound rules.
 */

const QUOTA_NAMES_MAX = 20; // in a line of text
/** @type {Record<string, string>} */
const DENIAL_KINDS = {limit: "Limit", quota: "Quota", barred: "Barred numbers", locked: "Locked phones"};

const quotas = new SearchView("quotas", quotaRow,
                              text => [...searchTerms(text)].map(search => ({search, exhausted: true})));
/** @type {string[]} The names of the quotas, including those that have no total now. */
let knownQuotas = [];

$("#top-up-new").onclick = () => openNewKey(quotas.select.value, quotas.input.value.trim(), knownQuotas);
$("#open-bill").onclick = () =>
    location.hash = viewUrl("bill", {name: quotas.select.value === MINUTES_QUOTA ? "" : quotas.select.value});

/** @param {Quota & Marks} quota */
export const quotaTitle = ({name, period, locked_ms: lockedMs}) =>
    lockedMs ? `${name}, since ${formatTime(lockedMs)}` : `${name} ${periodText(period)}`;

/**
 * @param {string} kind @param {Usage & Marks & {period?: string, label?: string}} usage @param {string[]} details
 */
export function usageRow(kind, {name, of, label, period, amount, max, locked_ms: lockedMs, refusal}, details) {
    const full = max !== undefined && amount >= max, used = amountText(amount, {max, period});
    const lacksCredit = amount >= 0 &&
        (refusal ? refusal.cause === "no-credit" : name === PREPAID_QUOTA && period === "none" && max === undefined);
    const text = lockedMs ? "Locked" : full ? `Full: ${used}` : lacksCredit ? (amount ? `Owes ${used}` : "No credit")
        : refusal ? `Refused: ${used}` : used;
    // The statement does not open on a site's own quota unless the phone is billed by it.
    const statement = name in UNITS || name === LOCK_QUOTA ? {} : {name};
    const key = kind === "quota" && of ? Object.assign(phoneLink(of, statement), {className: "key", dir: "auto"})
        : element("bdi", {className: "key"}, historyLink({kind, name, of, period}, of || name));

    return element("li", {}, element(
        "div", {className: full || refusal ? "danger" : ""},
        element("p", {className: "usage"}, key, labelElement(label), element("span", {}, text)),
        max && !lockedMs ? element("progress", {max, value: amount, ariaHidden: "true"}) : "",
        element("small", {}, details.filter(Boolean).join("\n"))));
}

/** @param {Usage & {denied?: number}} limit */
const limitRow = limit => usageRow("limit", limit, [
    limit.of ? limit.name : "", limit.denied ? `${plural(limit.denied, "call")} denied today at this node` : ""]);

/** @param {number} ms */
const timeOfDay = ms => new Date(ms).toLocaleTimeString([], {timeStyle: "short", timeZone: nodeZone()});

/** @param {Denials} denials */
export const deniedRow = ({kind, name, denied_today: count, last_denied_ms: lastMs}) => element("li", {}, element(
    "div", {className: "danger"},
    element("p", {className: "usage"}, element("bdi", {className: "key"},
        kind === "locked" ? "Manual locks" : kind === "barred" ? name : historyLink({kind, name}, name)),
            element("span", {}, `${count.toLocaleString()} denied`)),
    element("small", {}, DENIAL_KINDS[kind] + (lastMs ? `, last at ${timeOfDay(lastMs)}` : ""))));

/**
 * Returns the limits, quotas and rules that have denied calls today, most first. A quota's row includes the calls that
 * the outbound rules have refused after reading it.
 * @param {{limits: any[], quotas: any[], rules?: any[]}} usage The response to GET /v1/usage. @returns {Denials[]}
 */
export function denialsIn({limits, quotas: names, rules = []}) {
    const kindOfRule = ({name, cause}) => cause === "barred" || name === MANUAL_LOCK_NOTE ? cause : "quota";
    const all = [...limits.map(item => ({...item, kind: "limit"})), ...names.map(item => ({...item, kind: "quota"})),
                 ...rules.map(item => ({...item, kind: kindOfRule(item)}))];
    /** @type {Map<string, Denials>} */
    const rows = new Map();

    for (const {kind, name, ...item} of all.filter(each => each.denied_today > 0 && !each.internal)) {
        const sum = rows.get(`${kind} ${name}`) || {denied_today: 0, last_denied_ms: 0};

        rows.set(`${kind} ${name}`, {kind, name, denied_today: sum.denied_today + item.denied_today,
                                     last_denied_ms: Math.max(sum.last_denied_ms, item.last_denied_ms)});
    }
    return [...rows.values()].sort((a, b) => b.denied_today - a.denied_today);
}

/** Returns the limits, sorted by name and key. @param {AbortSignal} signal */
async function fetchLimits(signal) {
    const [slots, usage] = await Promise.all([listAll("limits", {}, signal), request("GET", "usage")]);
    const inUse = new Set(slots.map(slot => slot.name));
    const known = new Set(usage.limits.map((/** @type {Usage} */ limit) => limit.name));
    const isForgotten = (/** @type {{name: string}} */ limit) => !known.has(limit.name);
    /** @type {Map<string, Usage & {denied?: number}>} */
    const limits = new Map();

    // Each call brings its own maximum. The latest call's is the one that the dialplan now uses.
    for (const {name, of, max} of slots.sort((a, b) => (a.since_ms || 0) - (b.since_ms || 0))) {
        const id = `${name} ${of || ""}`, {amount} = limits.get(id) || {amount: 0};
        limits.set(id, {name, of, max, amount: amount + 1});
    }
    // Denials are not counted by key, so a limit whose keys are in use shows them only in the overview.
    for (const {name, max, denied_today: denied} of [...latestToday().limits.filter(isForgotten), ...usage.limits])
        if (!inUse.has(name) || limits.has(`${name} `))
            limits.set(`${name} `, {name, max: max || undefined, amount: 0, ...limits.get(`${name} `), denied});
    signal.throwIfAborted();
    return [...limits].sort(([a], [b]) => a < b ? -1 : 1).map(([, limit]) => limit)
        .filter(limit => !isBookkeeping(limit.name, usage));
}

/** @param {AbortSignal} signal */
export async function loadLimits(signal) {
    const limits = await fetchLimits(signal);

    renderRows($("#limits-view"), limits, limitRow);
    setText($("#limits-view .summary"),
            limits.length > 0 ? "Calls in progress, updated automatically"
                              : "No calls in the limits that you may see.");
}

/** @param {Quota & Marks} quota */
function quotaRow(quota) {
    // A total with for= may be a rolling window, of which only the oldest counts expire then.
    const change = quota.period.startsWith("for=") ? "Falls" : "Resets";
    const row = usageRow("quota", quota, [
        quotaTitle(quota), quota.ends_ms && !quota.locked_ms ? `${change} ${formatTime(quota.ends_ms)}` : "",
        quota.refusal ? `Refused ${formatTime(quota.refusal.time_ms)}: ${quota.refusal.message}` : ""]);
    const period = quota.period === "none" ? "" : periodText(quota.period);
    const reset = () => confirmReset(
        quota, quota.locked_ms && element("p", {className: "banner"}, `This unlocks the phone. ${UNLOCK_ADVICE}`));

    row.append(element(
        "span", {className: "actions"},
        may("correct", quota.name) && !quota.locked_ms
            ? rowButton("Top up", quota, () => openTopUp(quota, undefined, {preview: previewerOfTotal(quota)}), period)
            : "",
        may("write", quota.name) && !quota.hasNoTotal ? rowButton("Reset", quota, reset) : ""));
    return row;
}

/** Links to the history of each whole quota, including those whose periods have ended. @param {string[]} names */
function showQuotaLinks(names) {
    const links = $("#quota-links"), shown = names.filter(mayHistory).sort().slice(0, QUOTA_NAMES_MAX);

    if (links.dataset.names !== shown.join())
        links.replaceChildren(...shown.flatMap((name, i) =>
            [historyLink({kind: "quota", name}, name), i < shown.length - 1 ? ", " : ", or of "]));
    links.dataset.names = shown.join();
}

/** @param {AbortSignal} signal @param {boolean} isPoll */
export async function loadQuotas(signal, isPoll) {
    const [names, usage, labels] =
        await Promise.all([quotas.loadNames(signal), request("GET", "usage"), readLabels(signal, isPoll)]);
    const denied = denialsIn(usage).filter(each => each.kind === "quota").slice(0, QUOTA_NAMES_MAX)
        .map(each => `${each.name} (${each.denied_today.toLocaleString()})`);

    setText($("#quotas-denied"), denied.length > 0 ? `Calls denied today at this node: ${denied.join(", ")}` : "");
    knownQuotas = [...new Set([...names, ...usage.quotas.map((/** @type {Denials} */ quota) => quota.name)])];
    showQuotaLinks(knownQuotas);
    quotas.showNames(name => name || "All quotas");
    await quotas.load(signal, isPoll, undefined, async found =>
        withLabels(await markQuotas(found, quotas.select.value, quotas.input.value.trim(), signal), labels));
}
