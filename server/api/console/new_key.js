// The dialog that selects a quota's total that is not listed, and passes it to the top-up dialog.
import {listAll, may, session, writePath} from "./api.js";
import {openTopUp} from "./corrections.js";
import {$, openDialog, periodText, setOptions, setText} from "./dom.js";
import {describeKeys, keyDoubt} from "./note_checks.js";

/** The choices if no total shows the quota's periods. The node refuses one in which the quota is not counted. */
const ANY_PERIOD = ["latest", "none", "per=hour", "per=day", "per=week", "per=month"];

const dialog = $("#new-key"), nameField = $("#new-key-name"), keyField = $("#new-key-of");
const periodField = $("#new-key-period");

/** @param {string} period */
const periodLabel = period => period === "latest" ? "As in the quota's latest call"
    : period === "none" ? "Never resets" : periodText(period).replace(/^./, first => first.toUpperCase());

/** Shows the choice of periods, or hides it if there are none. @param {string} question @param {string[]} periods */
function askPeriod(question, periods) {
    setText($(".question", dialog), question);
    setOptions(periodField, [["", "Choose"], ...periods.map(period => [period, periodLabel(period)])], "");
    periodField.parentElement.hidden = periodField.disabled = periods.length === 0;
    if (periods.length > 0)
        periodField.focus();
}

/**
 * Returns the period to top up, or "" after asking for it.
 * @param {string} name @param {import("./usage.js").Quota[]} totals All of that name.
 */
function choosePeriod(name, totals) {
    const used = [...new Set(totals.map(total => total.period))].filter(period => period !== "unknown");
    const periods = used.length > 0 ? used : ANY_PERIOD;

    if (periods.length === 1)
        return periods[0];
    if (periods.includes(periodField.value))
        return periodField.value;
    askPeriod(used.length > 0 ? `${name} has several periods. Choose the one to top up.`
        : `${may("read", name) ? `${name} has no totals that show its period` : `Your token may not read ${name}`}. ` +
          "Check the name, and choose the period that the dialplan uses. Prepaid minutes never reset.", periods);
    return "";
}

/** @param {string} chosen A quota's name, or "". @param {string} search @param {string[]} known Names of quotas. */
export function openNewKey(chosen, search, known) {
    const granted = session.token.correct.filter(name => !name.endsWith("*"));
    const listed = known.filter(name => may("correct", name)), names = listed.length > 0 ? listed : granted;
    const showsSame = (/** @type {string} */ name, /** @type {string} */ typed) =>
        dialog.open && nameField.value.trim() === name && keyField.value.trim() === typed;

    $("#new-key-names").replaceChildren(...names.map(name => new Option(name)));
    nameField.value = chosen || (names.length === 1 ? names[0] : "");
    keyField.value = search;
    nameField.oninput = () => askPeriod("", []);
    askPeriod("", []);
    openDialog(dialog, async () => {
        const name = nameField.value.trim(), typed = keyField.value.trim();

        writePath("corrections", name, "correct");
        const [{kind, key, of, problem}] = await describeKeys([typed]);
        if (!key)
            throw new Error(`“${typed}” ${problem || "is not a valid key"}.`);
        const totals = !may("read", name) ? []
            : await listAll("quotas", {name, limit: 500}, new AbortController().signal);
        if (!showsSame(name, typed))
            return false;
        if (totals.length > 0 && !totals.some(total => total.of))
            throw new Error(`${name} is a quota without keys. Use Top up in its row.`);
        const period = choosePeriod(name, totals.filter(total => total.of));
        if (!period)
            return false;
        const own = totals.filter(total => total.of === key), stored = own.find(total => total.period === period);

        dialog.close();
        openTopUp(stored || {name, of: key, period, amount: 0}, stored ? undefined : {
            of: of || typed,
            text: (!may("read", name) ? `Your token may not read the total of ${key} in ${name}, so check the key.`
                : own.length > 0 ? `${key} in ${name} has no total ${periodText(period)} yet.`
                    : `${key} is new in ${name}, so check it for typos.`) + ` ${keyDoubt(typed, kind)}`.trimEnd()});
    });
    (nameField.value ? keyField : nameField).focus();
}
