// The dialog that tops up a quota or sets a counter. Both are corrections: additions with an idempotency key.
import {ApiError, newIdempotencyKey, request, session} from "./api.js";
import {$, describe, formatTime, notify, notifyWritten, openDialog, periodText, setText} from "./dom.js";

/**
 * @typedef {{key: string, body: object, sentMs: number}} Attempt
 * @typedef {object} Correction
 * @property {string} name
 * @property {Record<string, string | undefined>} target The options that select a quota's total.
 * @property {string} title
 * @property {string} label Of the field for the number.
 * @property {string} verb
 * @property {string} initial The field's first content.
 * @property {(number: bigint | null) => string} consequence Describes the effect of the number that is typed.
 * @property {(number: bigint) => Promise<bigint>} amount Returns what to add to the total.
 * @property {(total: string) => string} success
 * @property {string} [warning] Shown above the fields.
 * @property {string} [doubt] Shown, with the choice to go on, if the node knows of no call that reads the total.
 */

const AMOUNT_MAX = 2 ** 31 - 1;
const RETRY_MS = 9 * 60000; // A busy counter, or an older node, soon forgets an idempotency key.
const REASON_BYTES = 64;

const dialog = $("#correction"), numberField = $("#correction-number"), reasonField = $("#correction-reason");
const forceField = $("#correction-force");

/** Returns the typed number, or null. Separators are refused, because 1.000 is one in some locales. */
const typedNumber = () => /^-?\d{1,19}$/.test(numberField.value.trim()) ? BigInt(numberField.value.trim()) : null;

/** @param {boolean} isLocked @param {string} verb */
function lockFields(isLocked, verb) {
    numberField.readOnly = reasonField.readOnly = forceField.disabled = isLocked;
    setText($(".primary", dialog), isLocked ? "Retry" : verb);
}

/** @param {Correction} correction @returns {Promise<Attempt | null>} */
async function prepare(correction) {
    const number = typedNumber(), reason = reasonField.value.trim() || undefined;
    const force = forceField.checked || undefined;

    if (number === null)
        throw new Error("Enter a whole number, without separators.");
    const by = Number(await correction.amount(number));
    if (Math.abs(by) > AMOUNT_MAX)
        throw new Error(`The console changes a total by at most ${AMOUNT_MAX.toLocaleString()} at a time.`);
    return by === 0 ? null
        : {key: newIdempotencyKey(), body: {...correction.target, by, reason, force}, sentMs: Date.now()};
}

/** @param {Correction} correction */
function openCorrection(correction) {
    /** @type {Attempt | null} A request whose outcome is unknown. Only it may be sent again. */
    let pending = null;
    const showConsequence = () => setText($("#correction-text"), correction.consequence(typedNumber()));
    // The dialog may have been opened for another item meanwhile.
    const isShown = () => numberField.oninput === showConsequence;
    /** @param {Attempt} attempt */
    const keepForRetry = attempt => {
        pending = attempt;
        if (isShown())
            lockFields(true, correction.verb);
    };

    setText($("h2", dialog), correction.title);
    setText($("#correction-warning"), correction.warning || "");
    setText($("#correction-label"), correction.label);
    numberField.value = correction.initial;
    numberField.oninput = showConsequence;
    Object.assign(reasonField, {value: "", maxLength: REASON_BYTES - `${session.token.name}: `.length});
    forceField.checked = false;
    forceField.parentElement.hidden = true;
    lockFields(false, correction.verb);
    showConsequence();
    openDialog(dialog, async () => {
        const attempt = pending || await prepare(correction).finally(() => isShown() && showConsequence());

        if (!attempt)
            return notify(`Nothing was changed: ${correction.name} already has this total.`);
        if (Date.now() - attempt.sentMs > RETRY_MS)
            throw new Error("It is too late to retry safely. Close this dialog, and check the total.");
        const result = await request("POST", `corrections/${correction.name}`, {}, attempt.body, {key: attempt.key})
            .catch(error => {
                const status = error instanceof ApiError && error.problem.tally_status;
                if (!status || status === "UNKNOWN")
                    keepForRetry(attempt);
                if (!status || error.problem.status !== 404 || !correction.doubt)
                    throw error;
                if (isShown())
                    forceField.parentElement.hidden = false;
                throw new Error(correction.doubt);
            });
        notifyWritten(correction.success(BigInt(result.total).toLocaleString()), result);
    });
    numberField.select();
}

/**
 * @param {import("./usage.js").Quota} quota
 * @param {{of: string, text: string}} [unlisted] For a total that is not listed: the key as it was typed, which the
 *     node normalizes as it does a call's, and the text that replaces the amount used.
 * @param {string} [warning]
 */
export function openTopUp(quota, unlisted, warning) {
    const [option, value] = quota.period === "none" && quota.of ? ["per", "none"] : quota.period.split("=");
    const period = ` ${periodText(quota.period)}`;
    const used = (/** @type {string} */ amount) =>
        amount + (quota.max === undefined ? "" : ` of ${quota.max.toLocaleString()}`) + period;
    const expiry = option === "for" && quota.ends_ms
        ? ` The top-up expires with the oldest count, ${formatTime(quota.ends_ms)}. In a rolling window, the total ` +
          "can then rise again."
        : "";
    /** @param {bigint | null} number */
    const effect = number => unlisted
        ? `${unlisted.text} ${number !== null && number > 0 ? number.toLocaleString() : "The amount"} is subtracted ` +
          `from what it uses${period}.`
        : `${describe(quota)} has used ${used(quota.amount.toLocaleString())}. ` +
          (number !== null && number > 0 ? `This lowers that to ${(BigInt(quota.amount) - number).toLocaleString()}.`
              : "The amount is subtracted from that.");

    openCorrection({
        name: quota.name, target: {of: (unlisted || quota).of, ...value ? {[option]: value} : {}},
        title: "Top up or refund", label: "Amount", verb: "Top up", initial: "", warning,
        consequence: number => `${effect(number)} The maximum stays the same.${expiry}`,
        doubt: unlisted && `Nothing was changed: the node knows of no call that counts ${quota.name} with a key in ` +
            "that period. Check the quota's name and period.",
        amount: async number => {
            if (number <= 0)
                throw new Error("Enter an amount above 0.");
            return -number;
        },
        success: total => `${describe(quota)} has now used ${used(total)}.`,
    });
}

/** @param {string} name @param {bigint} shown The total on the page. */
export function openSetCounter(name, shown) {
    openCorrection({
        name, target: {}, title: `Set ${name}`, label: "New total", verb: "Set", initial: "0",
        consequence: number => `The total is ${shown.toLocaleString()}. ` + (number === null ? ""
            : `The next caller gets number ${(number + BigInt(1)).toLocaleString()}. `) +
            (number === null || number < shown
                ? "Numbers will repeat: callers get numbers that earlier callers already have."
                : number > shown ? "The numbers in between are skipped." : ""),
        amount: async number => {
            const {counters, catching_up} = await request("GET", "counters", {names: name});
            if (catching_up)
                throw new Error("Nothing was changed: the node is catching up with its cluster, so its total may be " +
                                "too low. Try again later.");
            const expected = number - shown;
            shown = BigInt(counters[0].total);
            if (number !== shown && Math.sign(Number(number - shown)) !== Math.sign(Number(expected)))
                throw new Error(`Nothing was changed: the total is now ${shown.toLocaleString()}, so the effect is ` +
                                "different. Check it, and click Set again.");
            return number - shown;
        },
        success: total => `${name} is now ${total}.`,
    });
}
