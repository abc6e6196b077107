// The Bill page. The URL holds what is shown: #bill?month=2026-11 has each phone's minutes to bill, and
// #bill?name=outbound&month=2026-11 has the report of one quota. The option by=label totals each group of labels, and
// group=Acme has the rows and calls of one.
import {HISTORY_TIMEOUT_MS, may, mayHistory, request} from "./api.js";
import {groupTitle, hideGroupCalls, showGroupCalls} from "./bill_group.js";
import {showMinutesToBill} from "./bill_minutes.js";
import {showReport} from "./bill_report.js";
import {clearTable} from "./bill_table.js";
import {isMonth, monthBefore, monthOptions} from "./billing.js";
import {fileNamePart} from "./csv.js";
import {$, refresh, setOptions, setText, urlOptions, viewUrl} from "./dom.js";
import {LABELS_LIST} from "./labels.js";
import {offersPrices, openPrices} from "./prices.js";
import {MINUTES_QUOTA} from "./quota_totals.js";

const section = $("#bill-view"), form = $("form", section), periodField = $("#bill-period");

/** Returns the URL's choice of groups. */
function groupView() {
    const {by, group, name} = urlOptions();

    return name ? {} : group ? {group} : by === "label" ? {by} : {};
}

/** @param {string} month @param {string | null} name The quota of a report, or null for the minutes to bill. */
function showControls(month, name) {
    const field = form.elements.name, [toBill, byGroup, byQuota] = $("#bill-kinds").children;
    const {by, group} = groupView(), current = name !== null ? byQuota : by || group ? byGroup : toBill;

    Object.assign(field, {value: name || "", hidden: name === null, disabled: name === null});
    $("button", form).hidden = name === null;
    if (name === null) // The reports must be within reach even if the bill fails.
        $("#bill-kinds").hidden = false;
    setOptions(form.elements.month, monthOptions(month), month);
    toBill.href = viewUrl("bill", {month});
    Object.assign(byGroup, {href: viewUrl("bill", {month, by: "label"}), hidden: !may("read", LABELS_LIST)});
    byQuota.href = viewUrl("bill", {name: name || MINUTES_QUOTA, month});
    for (const link of [toBill, byGroup, byQuota])
        link.ariaCurrent = link === current ? "true" : null;
    hideGroupCalls();
    clearTable(name === "" ? "Enter the name of the quota, and choose a month." : "Reading the log…");
}

/** Returns the quotas that the node knows, and of which the token may see the history. @param {AbortSignal} signal */
async function fetchNames(signal) {
    /** @type {{quotas: {name: string}[]}} */
    const {quotas} = await request("GET", "usage", {}, undefined, {signal});
    const names = [...new Set(quotas.map(quota => quota.name))].filter(mayHistory).sort();

    $("#bill-names").replaceChildren(...names.map(each => new Option(each)));
    return names;
}

/** @param {string} path @param {import("./api.js").Query} query @param {AbortSignal} signal */
async function readLog(path, query, signal) {
    const response = await request("GET", path, query, undefined, {timeoutMs: HISTORY_TIMEOUT_MS, signal});

    signal.throwIfAborted();
    return response;
}

/** @param {string} name @param {string} month @param {AbortSignal} signal */
async function loadReport(name, month, signal) {
    showControls(month, name);
    if (!name)
        return;
    if (!/^[\w.-]{1,64}$/.test(name) || !mayHistory(name))
        throw new Error(`Your token may not see the history of ${name}.`);
    const query = {kind: "quota", by: "month", month, check_outs: true, labels: true};

    showReport(await readLog(`reports/${name}`, query, signal), name, month, urlOptions().period || "");
}

/** Returns the time of the latest call that has counted minutes, or 0. @param {AbortSignal} signal */
async function latestCallMs(signal) {
    /** @type {{events: import("./activity_rows.js").LogEvent[]}} */
    const {events} = await readLog("events", {kind: "quota", name: MINUTES_QUOTA}, signal);
    const latest = events.find(event => event.op === "count");

    return latest ? latest.time_ms : 0;
}

/**
 * @param {string} name "" if the URL names no quota.
 * @param {string} chosenMonth "" selects last month, or the current one if only that has minutes.
 * @param {AbortSignal} signal
 */
async function loadChoice(name, chosenMonth, signal) {
    const mayBill = mayHistory(MINUTES_QUOTA), month = chosenMonth || monthBefore(1);

    showControls(month, name || (mayBill ? null : ""));
    const names = await fetchNames(signal);
    const view = groupView(), selection = view.group ? {label: view.group, by: "call"} : view;
    const bill = !name && mayBill && await readLog("bill", {month, prices: true, labels: true, ...selection}, signal);
    const latestMs = bill && bill.rows.length === 0 ? await latestCallMs(signal) : 0;
    // The node forgets a quota whose totals have expired, but the log still has its calls.
    // If there is no quota to report instead, the empty bill says how to have minutes counted.
    const usesMinutes = names.includes(MINUTES_QUOTA) ||
        (bill && (bill.rows.length > 0 || names.length === 0 || view.group));

    if (!chosenMonth && bill && !bill.incomplete && latestMs >= bill.until_ms)
        return loadChoice(name, monthBefore(0), signal);
    $("#open-prices").hidden = !(bill && usesMinutes && offersPrices(Boolean(bill.charges)));
    $("#bill-kinds").hidden = !usesMinutes && !(mayBill && name === MINUTES_QUOTA);
    if (bill && view.group)
        showGroupCalls(bill, `calls-${fileNamePart(groupTitle(view.group))}-${month}`);
    if (bill && usesMinutes)
        return showMinutesToBill(bill, month, view, latestMs);
    await loadReport(name || (names.length === 1 ? names[0] : ""), month, signal);
}

/** @param {AbortSignal} signal */
export async function loadBill(signal) {
    const {name = "", month = ""} = urlOptions();

    await loadChoice(name, isMonth(month) ? month : "", signal).catch(error => {
        if (!signal.aborted)
            setText($(".summary", section), "");
        throw error;
    });
}

/** @param {Event} event */
function showChoice(event) {
    const url = viewUrl("bill", {name: form.elements.name.value.trim(), month: form.elements.month.value,
                                 period: periodField.hidden ? "" : periodField.value, ...groupView()});

    event.preventDefault();
    if (url === location.hash)
        refresh();
    location.hash = url;
}

$("#open-prices").onclick = openPrices;
$("#bill-print").onclick = () => print();
form.onsubmit = form.elements.month.onchange = periodField.onchange = showChoice;
