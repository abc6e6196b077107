// The dialog that selects a quota's total that is not listed, and passes it to the top-up dialog.
// A top-up changes exactly the total that the user names, by its quota, key and period. The console infers no period,
// because totals disappear when theirs ends. The node may doubt the choice, and the user can then confirm it.
import {listAll, may, request, session, writePath} from "./api.js";
import {openTopUp} from "./corrections.js";
import {$, openDialog, periodText} from "./dom.js";
import {describeKeys, keyDoubt} from "./note_checks.js";

/** @type {Record<string, number>} */
const UNIT_SECONDS = {s: 1, m: 60, h: 3600, d: 86400, w: 604800};
const DURATIONS_SHOWN = 3;

const dialog = $("#new-key"), nameField = $("#new-key-name"), keyField = $("#new-key-of");
const periodField = $("#new-key-period"), durationField = $("#new-key-duration");

/** Returns the name, the key and the period. */
const readFields = () => [nameField.value.trim(), keyField.value.trim(),
                          periodField.value + (durationField.disabled ? "" : durationField.value.trim())];

/** @param {string} period */
function selectPeriod(period) {
    periodField.value = period;
    durationField.parentElement.hidden = durationField.disabled = period !== "for=";
}

/** Returns the length of a period such as for=24h in seconds, or NaN. @param {string} period */
function durationSeconds(period) {
    const [, count, unit] = /^for=(\d+)([a-z])$/.exec(period.toLowerCase()) || [];

    return Number(count) * UNIT_SECONDS[unit];
}

/**
 * Returns a warning if the quota's first totals have other durations than `period`, which the node does not check.
 * @param {string} name @param {string} period
 */
async function durationDoubt(name, period) {
    if (!period.startsWith("for=") || !may("read", name))
        return "";
    /** @type {{quotas: import("./usage.js").Quota[]}} */
    const {quotas} = await request("GET", "quotas", {name, limit: 500});
    const used = [...new Set(quotas.map(total => total.period))].filter(other => other.startsWith("for="));

    return used.length === 0 || used.some(other => durationSeconds(other) === durationSeconds(period)) ? ""
        : `Other keys are counted ${used.slice(0, DURATIONS_SHOWN).map(periodText).join(" or ")}, ` +
          "so check the duration.";
}

periodField.onchange = () => selectPeriod(periodField.value);
nameField.oninput = () => selectPeriod("");

/** @param {string} chosen A quota's name, or "". @param {string} search @param {string[]} known Names of quotas. */
export function openNewKey(chosen, search, known) {
    const granted = session.token.correct.filter(name => !name.endsWith("*"));
    const listed = known.filter(name => may("correct", name)), names = listed.length > 0 ? listed : granted;
    // A series of top-ups keeps its quota and period.
    const initialName = chosen || nameField.value || (names.length === 1 ? names[0] : "");

    $("#new-key-names").replaceChildren(...names.map(name => new Option(name)));
    selectPeriod(nameField.value === initialName ? periodField.value : "");
    nameField.value = initialName;
    keyField.value = search;
    openDialog(dialog, async () => {
        const submitted = readFields(), [name, typed, period] = submitted;

        writePath("corrections", name, "correct");
        const [{kind, key, of, problem}] = await describeKeys([typed]);
        if (!key)
            throw new Error(`“${typed}” ${problem || "is not a valid key"}.`);
        const matches = !may("read", name) ? []
            : await listAll("quotas", {name, search: key, limit: 500}, new AbortController().signal);
        const doubts = [keyDoubt(typed, kind), await durationDoubt(name, period)].filter(Boolean);
        if (!dialog.open || readFields().some((value, index) => value !== submitted[index]))
            return false;
        const own = matches.filter(total => total.of === key), stored = own.find(total => total.period === period);

        dialog.close();
        openTopUp(stored || {name, of: key, period, amount: 0}, stored ? undefined : {
            of: of || typed,
            text: (!may("read", name) ? `Your token may not read the total of ${key} in ${name}, so check the key.`
                : own.length > 0 ? `${key} already has a total in ${name}, so check the period.`
                    : `${key} is new in ${name}, so check it for typos.`) + ` ${doubts.join(" ")}`.trimEnd()});
    });
    (nameField.value ? keyField : nameField).focus();
}
