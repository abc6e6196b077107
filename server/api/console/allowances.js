// A phone's monthly allowances: the panel that shows them with its other rules, and the dialog that sets one.
import {may, problemType, request} from "./api.js";
import {$, element, formatTime, notifyWritten, openDialog, questionsOf, renderRows, setOptions, setText} from "./dom.js";
import {AMOUNT_MAX, CALLS_QUOTA, MINUTES_QUOTA, UNITS, inUnits} from "./quota_totals.js";

/**
 * @typedef {import("./phone.js").Phone} Phone
 * @typedef {{name: string, max: number | null, since_ms: number, by: string}} Allowance
 * @typedef {Record<string, number | string>} Terms What the PBX's globals said at the phone's last call.
 * @typedef {{title: string, value: string, detail: string}} Rule
 */

/** @type {Record<string, string>} */
const TITLES = {[MINUTES_QUOTA]: "Minutes per month", [CALLS_QUOTA]: "Calls per month"};

const dialog = $("#allowance"), quotaField = $("#allowance-quota"), kindField = $("#allowance-kind");
const numberField = $("#allowance-number");

/** Returns the quotas whose allowance the token may set. */
export const settableAllowances = () => Object.keys(TITLES).filter(name => may("correct", name));

/** @param {number | null} max @param {string} name */
export const allowanceText = (max, name) =>
    max === null ? `unlimited ${UNITS[name]}s` : `${inUnits(max, name)} per month`;

/**
 * Returns the PBX's maximum: null if it is unlimited, and undefined if it is unknown or the phone is not counted.
 * @param {Phone} phone @param {string} name
 */
function defaultOf({terms}, name) {
    const term = terms && terms[name];

    return typeof term === "number" ? term : term === "unlimited" ? null : undefined;
}

/** @param {Phone} phone @param {string} name */
const defaultText = (phone, name) =>
    defaultOf(phone, name) === undefined ? "" : `The default is ${allowanceText(defaultOf(phone, name), name)}.`;

/** @param {Phone} phone @param {string} name @returns {Rule | null} */
function allowanceRule(phone, name) {
    const stored = phone.allowances.find(each => each.name === name), max = stored ? stored.max : defaultOf(phone, name);
    const isIgnored = phone.notices.some(notice => notice.about === name && notice.in_force === false);

    return max === undefined ? null : {
        title: TITLES[name],
        value: (max === null ? "Unlimited" : max.toLocaleString()) + (isIgnored ? ", not in force" : ""),
        detail: stored ? `Set by ${stored.by}, ${formatTime(stored.since_ms)}. ${defaultText(phone, name)}` : ""};
}

/** @param {Rule} rule */
const ruleRow = ({title, value, detail}) => element("li", {}, element(
    "div", {}, element("p", {className: "usage"}, element("bdi", {}, title), element("span", {}, value)),
    element("small", {}, detail)));

/** @param {Phone} phone */
export function showRules(phone) {
    const prepaid = phone.isPrepaid ? "Yes" : {yes: "Yes", no: "No"}[phone.terms && phone.terms.prepaid];
    const rules = [...Object.keys(TITLES).map(name => allowanceRule(phone, name)),
                   prepaid && {title: "Prepaid", value: prepaid, detail: ""}].filter(Boolean);

    $("#phone-rules").hidden = rules.length === 0;
    renderRows($("#phone-rules"), rules, ruleRow);
    setText($("#phone-rules > .hint"), phone.terms ? "The PBX's settings are as of the phone's last call." : "");
}

function showNumberField() {
    numberField.parentElement.hidden = numberField.disabled = kindField.value !== "number";
}

/** Fills the dialog with the chosen quota's current allowance. @param {Phone} phone */
function showCurrent(phone) {
    const name = quotaField.value, stored = phone.allowances.find(each => each.name === name);
    const max = stored ? stored.max : defaultOf(phone, name);

    kindField.value = stored && max === null ? "unlimited" : "number";
    numberField.value = typeof max === "number" ? max : "";
    showNumberField();
    setText($("#allowance-text"), [
        stored && `${stored.by} has set ${allowanceText(max, name)}.`, defaultText(phone, name),
        "An allowance applies from the next call until it is changed. For this month alone, use Top up.",
    ].filter(Boolean).join(" "));
}

/** Separators are refused, because 1.000 is one in some locales. */
function typedMax() {
    const text = numberField.value.trim();

    if (!/^\d+$/.test(text) || Number(text) > AMOUNT_MAX)
        throw new Error(`Enter a whole number from 0 to ${AMOUNT_MAX}, without separators.`);
    return Number(text);
}

/** @param {string} phone @param {(question: string) => boolean} ask @returns {Promise<void | false>} */
async function save(phone, ask) {
    const name = quotaField.value, path = `phone/allowances/${name}`;

    if (kindField.value === "default")
        return notifyWritten(`${phone} has the default allowance of ${UNITS[name]}s.`,
                             await request("DELETE", path, {phone}));
    const max = kindField.value === "unlimited" ? null : typedMax();
    const put = (force = false) => request("PUT", path, {phone}, {max: max === null ? "unlimited" : max, force});
    const result = await put().catch(error => {
        if (problemType(error) !== "not_found")
            throw error;
        return ask(error.message) && put(true);
    });
    return result && notifyWritten(`Set the allowance of ${phone} to ${allowanceText(max, name)}.`, result);
}

/** @param {Phone} phone */
export function openAllowance(phone) {
    const names = settableAllowances(), ask = questionsOf(dialog, "Set");

    setText($("h2", dialog), `Set the allowance of ${phone.phone}`);
    setOptions(quotaField, names.map(name => [name, TITLES[name]]),
               names.find(name => phone.top_up && phone.top_up.name === name) || names[0]);
    quotaField.onchange = () => showCurrent(phone);
    showCurrent(phone);
    openDialog(dialog, () => save(phone.phone, ask));
    numberField.focus();
    numberField.select();
}

kindField.onchange = showNumberField;
