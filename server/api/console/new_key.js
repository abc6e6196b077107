// The dialog that selects a quota's total that is not listed, and passes it to the top-up dialog.
// A top-up changes exactly the total that the user names, by its quota, key and period. The console infers no period,
// because totals disappear when theirs ends. The node may doubt the choice, and the user can then confirm it.
import {listAll, may, request, session, writePath} from "./api.js";
import {openTopUp} from "./corrections.js";
import {$, openDialog} from "./dom.js";
import {describeKeys, keyDoubt} from "./note_checks.js";

// The units of value_time_units in common/conf/value.c. The node refuses any other spelling.
const UNITS = [{names: /^(w|weeks?)$/, ms: 604800e3}, {names: /^(d|days?)$/, ms: 86400e3},
               {names: /^(h|hrs?|hours?)$/, ms: 3600e3}, {names: /^(m|mins?|minutes?)$/, ms: 60e3},
               {names: /^(s|secs?|seconds?)$/, ms: 1e3}, {names: /^(ms|msecs?|milliseconds?)$/, ms: 1}];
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

/** Returns the length of a period such as for=24h or "for=1 day" in milliseconds, or NaN. @param {string} period */
function durationMs(period) {
    const [, count, unit] = /^for=(\d+) ?([a-z]+)$/.exec(period.toLowerCase()) || [];
    const found = UNITS.find(({names}) => names.test(unit));

    return found ? Number(count) * found.ms : NaN;
}

/** @param {string} a @param {string} b */
const isSamePeriod = (a, b) => a === b || durationMs(a) === durationMs(b);

/**
 * Returns a warning if calls have used other durations than `period` but not that one, and otherwise "".
 * Only the first page of totals is compared.
 * @param {string} name @param {string} period
 */
async function durationDoubt(name, period) {
    if (!period.startsWith("for=") || !may("read", name))
        return "";
    /** @type {{quotas: import("./usage.js").Quota[]}} */
    const {quotas} = await request("GET", "quotas", {name, limit: 500});
    // A total that only top-ups have changed may be an earlier typo.
    const counted = quotas.filter(total => total.amount > 0 || total.max !== undefined);
    const used = [...new Set(counted.map(total => total.period))].filter(other => other.startsWith("for="));

    return used.length === 0 || used.some(other => isSamePeriod(other, period)) ? ""
        : `Check the duration: calls have counted ${name} with ${used.slice(0, DURATIONS_SHOWN).join(" or ")}, ` +
          `not ${period}.`;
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
        const warning = await durationDoubt(name, period);
        if (!dialog.open || readFields().some((value, index) => value !== submitted[index]))
            return false;
        const own = matches.filter(total => total.of === key);
        const stored = own.find(total => isSamePeriod(total.period, period));

        dialog.close();
        openTopUp(stored || {name, of: key, period, amount: 0}, stored ? undefined : {
            of: of || typed,
            text: (!may("read", name) ? `Your token may not read the total of ${key} in ${name}, so check the key.`
                : own.length > 0 ? `${key} already has a total in ${name}, so check the period.`
                    : `${key} is new in ${name}, so check it for typos.`) + ` ${keyDoubt(typed, kind)}`.trimEnd()},
                  warning);
    });
    (nameField.value ? keyField : nameField).focus();
}
