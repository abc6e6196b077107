// The dialog that corrects a call of a statement, or adds a missing one. The node decides what is allowed.
import {HISTORY_TIMEOUT_MS, may, problemType, refusalText, request} from "./api.js";
import {$, confirmAction, element, notifyWritten, openDialog, plural, questionsOf, refresh, showError} from "./dom.js";
import {MINUTES_QUOTA} from "./quota_totals.js";
import {durationText} from "./statement_sheet.js";

/**
 * @typedef {import("./statement_sheet.js").Row} Row
 * @typedef {{phone: string, name: string, amount: number, id: string, checked_out: boolean}} Refund
 */

const dialog = $("#call"), fields = $("form", dialog).elements;

/** Reads 2:05 or 1:02:05. A bare number could be minutes or seconds. @param {string} text */
function secondsOf(text) {
    if (!/^(\d+:)?\d+:[0-5]\d$/.test(text.trim()))
        throw new Error("Enter the length in minutes and seconds, such as 2:05.");
    return text.split(":").reduce((sum, part) => 60 * sum + Number(part), 0);
}

/**
 * The keys are those of the command that tallyctl prints, so the two cannot both apply.
 * @param {Refund} refund @param {number} answeredMs
 */
function offerRefund({phone, name, amount, id}, answeredMs) {
    const isRefund = amount > 0, minutes = plural(Math.abs(amount), "minute");

    confirmAction(isRefund ? "Refund" : "Take back", minutes,
                  isRefund ? `The credit of ${phone} has paid for this call.`
                      : `The credit of ${phone} pays for this call again, so its refund is no longer due.`,
                  async () => notifyWritten(
                      isRefund ? `Refunded ${minutes}.` : `Took back ${minutes}.`,
                      await request("POST", `phone/balances/${name}`, {},
                                    {phone, per: "none", amount: Math.abs(amount), take_back: !isRefund, force: true,
                                     undoes_ms: answeredMs, reason: `call ${id.split("-")[0]}`},
                                    {key: isRefund ? id : `take-back:${id}`})));
}

/** @param {string} method @param {string} path @param {object} body @param {string} done */
async function send(method, path, body, done) {
    const result = await request(method, path, {}, {...body, reason: fields.reason.value},
                                 {timeoutMs: HISTORY_TIMEOUT_MS});
    const {refund, warnings = []} = result, mayRefund = refund && !refund.checked_out && may("correct", refund.name);
    const message = refund && `${refund.amount > 0 ? "Refund" : "Collect"} ${plural(Math.abs(refund.amount), "minute")} ` +
        (refund.checked_out ? "directly, because the guest who paid has been checked out."
            : `of the credit of ${refund.phone}, which your token may not change.`);

    notifyWritten(result.changed ? done : "Nothing has changed.",
                  {...result, warnings: [...warnings, ...refund && !mayRefund ? [{message}] : []]});
    if (mayRefund)
        offerRefund(refund, result.call.time_ms);
}

/**
 * @param {string} title @param {Row} call An added call has only its phone.
 * @param {(force: boolean) => Promise<void>} save
 */
function open(title, call, save) {
    const isAdded = !call.key, ask = questionsOf(dialog, isAdded ? "Add" : "Save");

    $("form", dialog).reset();
    $("h2", dialog).textContent = title;
    $(".hint", dialog).textContent = isAdded ? "The call is to bill, even on a prepaid phone." : `Its key is ${call.key}.`;
    for (const field of [fields.answered, fields.route, fields.number, fields.waive])
        field.closest("label").hidden = field.disabled = isAdded === (field === fields.waive);
    fields.phone.value = call.of;
    fields.duration.value = durationText(call.seconds);
    fields.duration.required = isAdded;
    fields.waive.checked = /waived/.test(call.corrected);
    fields.undo.hidden = !call.corrected;
    openDialog(dialog, () => save(false).catch(error => {
        if (!["overlaps", "too_old"].includes(problemType(error)))
            throw error;
        return ask(refusalText(error)) ? save(true) : false;
    }));
}

/** Sends only what the user has changed, so that an estimate's report can still set the length. @param {Row} call */
function openCorrection(call, /** @type {string} */ time) {
    const path = `calls/${call.key}`;

    fields.undo.onclick = () => send("DELETE", path, {}, "Undid the call's corrections.")
        .then(() => dialog.close(), error => showError(dialog, error)).finally(refresh);
    open(`Correct the call of ${time}`, call, async force => send("PUT", path, {
        ...fields.duration.value !== durationText(call.seconds) && {seconds: secondsOf(fields.duration.value)},
        ...fields.phone.value !== call.of && {to: fields.phone.value},
        waive: fields.waive.checked, force}, "Corrected the call."));
}

/** @param {string} of */
const openAddition = of => open("Add a missing call", {of}, async force => send("POST", "calls", {
    phone: fields.phone.value, answered: fields.answered.value, seconds: secondsOf(fields.duration.value),
    route: fields.route.value.trim(), number: fields.number.value.trim(), force}, "Added the call."));

/**
 * Makes the time of each call a button, if the token may correct calls.
 * @param {HTMLElement} sheet @param {import("./statement_sheet.js").Choice} choice
 */
export function offerCorrections(sheet, {of, name, stay}) {
    const mayCorrect = may("write", "TALLY_call");

    Object.assign($("#statement-add"), {hidden: !mayCorrect || !(stay || name === MINUTES_QUOTA),
                                        onclick: () => openAddition(of)});
    for (const time of mayCorrect ? sheet.querySelectorAll(".call-time") : []) {
        const {call, textContent: text} = /** @type {any} */ (time);

        if (call.key)
            time.replaceWith(element("button", {className: "call-time", title: "Correct this call",
                                                ariaLabel: `Correct the call of ${text}`,
                                                onclick: () => openCorrection(call, text)}, text));
    }
}
