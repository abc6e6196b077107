// The statement on a phone's page, with its controls. The URL holds the choice, as in
// #phone?of=302&name=prepaid&month=2026-11.
import {mayHistory, request} from "./api.js";
import {isMonth, monthBefore, monthOptions} from "./billing.js";
import {$, element, refresh, setOptions, showError, urlOptions, viewUrl} from "./dom.js";
import {downloadStatement, fetchStatement, statementSheet} from "./statement_sheet.js";

/** @typedef {import("./statement_sheet.js").Choice} Choice @typedef {import("./phone.js").Phone} Phone */

const panel = $("#statement"), form = $("form", panel), fields = form.elements, sheet = $("#statement-sheet");
let loading = new AbortController();

/**
 * Returns the quotas to choose from, the phone's own first. It may have used others in periods that have ended.
 * @param {Phone} phone
 */
async function quotaNames({top_up: target, balances}) {
    /** @type {{quotas: {name: string, keyed: boolean}[]}} */
    const {quotas} = await request("GET", "usage");
    const items = [target || {name: ""}, ...balances, ...quotas.filter(quota => quota.keyed), urlOptions()];

    return [...new Set(items.map(item => item.name || ""))].filter(name => /^[\w.-]+$/.test(name) && mayHistory(name));
}

function showDayFields() {
    for (const field of [fields.first, fields.last])
        field.hidden = field.disabled = fields.range.value !== "days";
}

/** @param {Choice} choice @param {string[]} names */
function showControls({name, month, first = "", last = "", after}, names) {
    setOptions(fields.quota, names.map(each => [each, each]), name);
    setOptions(fields.range,
               [...after ? [["stay", "This stay"]] : [], ["days", "Choose days…"], ...monthOptions(month)],
               after ? "stay" : first ? "days" : month);
    fields.first.value = first;
    fields.last.value = last;
    showDayFields();
}

/** @param {Phone} phone @param {AbortSignal} signal */
async function showStatement(phone, signal) {
    const names = await quotaNames(phone), given = urlOptions();
    const choice = {period: phone.top_up ? phone.top_up.period : "", ...given, of: phone.phone,
                    name: names.includes(given.name) ? given.name : names[0],
                    month: isMonth(given.month) ? given.month : monthBefore(0)};

    signal.throwIfAborted();
    panel.hidden = names.length === 0;
    if (panel.hidden)
        return;
    showControls(choice, names);
    const statement = await fetchStatement(choice, signal);
    signal.throwIfAborted();
    sheet.replaceChildren(statementSheet(statement, choice, fields.period));
    $("#statement-print").disabled = $("#statement-download").disabled = false;
    $("#statement-download").onclick = () => downloadStatement(statement, choice);
}

/** @param {Phone} phone */
export function loadStatement(phone) {
    loading.abort();
    const {signal} = loading = new AbortController();

    $("#statement-print").disabled = $("#statement-download").disabled = true;
    sheet.replaceChildren(element("p", {className: "hint"}, "Reading the log…"));
    showError(panel, "");
    showStatement(phone, signal).catch(error => {
        if (signal.aborted)
            return;
        sheet.replaceChildren();
        showError(panel, error);
    });
}

/** @param {Event} event */
function showChoice(event) {
    const {of, after} = urlOptions(), range = fields.range.value;
    const [first, last] = [fields.first.value, fields.last.value].sort();
    const url = viewUrl("phone", {of, name: fields.quota.value, period: fields.period.hidden ? "" : fields.period.value,
                                  ...range === "days" ? {first, last} : range === "stay" ? {after} : {month: range}});

    event.preventDefault();
    showDayFields();
    if (!form.checkValidity())
        return;
    if (url === location.hash)
        refresh();
    location.replace(url);
}

form.onsubmit = fields.quota.onchange = fields.period.onchange = fields.range.onchange = showChoice;
$("#statement-print").onclick = () => print();
addEventListener("hashchange", () => loading.abort());
