// The dialogs that check a guest out and undo that. Each sends one request, which is safe to repeat.
import {HISTORY_TIMEOUT_MS, may, newIdempotencyKey, problemType, refusalText, request} from "./api.js";
import {$, confirmAction, element, formatTime, notifyWritten, offerUndo, plural, setText, urlOptions,
        viewUrl} from "./dom.js";
import {revealLastStay} from "./last_stay.js";
import {fetchPricesRevision} from "./prices.js";
import {settlement} from "./settlement.js";
import {amountFormat, fetchStay, hasBegun, staySheet} from "./stay_sheet.js";

/**
 * @typedef {import("./phone.js").Phone} Phone
 * @typedef {{name: string, period: string, amount: number | null, kind: string | null, resets: boolean}} Total
 * @typedef {{n: number, since_ms: number | null, left_ms?: number, quota: string,
 *            unfinished: "check-out" | "undo" | null,
 *            may_check_out: boolean, may_undo: boolean, removed?: boolean, undo_is_late: boolean,
 *            totals: Total[]}} OpenStay
 * @typedef {{phone: Phone, statements: import("./stay_sheet.js").StayStatements, calls: number, prices: string,
 *            unreachable?: string}} Preview
 */

/** @type {Record<string, string>} */
const KINDS = {credit: "a credit", debt: "a debt", "top-up": "an unused top-up", usage: "the usage"};

/** A room whose totals have expired is unknown too, but the log has its calls. @param {Preview} preview */
const isUnknown = ({phone, statements}) => phone.state === "unknown" && !statements.stay.used;

/** @param {Total} total @param {Preview} preview */
function totalText({name, period, kind, amount}, {phone, statements}) {
    if (amount === null)
        return `the total in ${name}`;
    // A stay that began in an earlier month has more minutes to bill than the total has.
    return `${KINDS[kind]} of ${amountFormat(statements.parts, phone)(Math.abs(amount), name)}` +
        (period === "per=month" ? " this month" : "");
}

/** @param {Total[]} totals @param {Preview} preview */
const totalsText = (totals, preview) => new Intl.ListFormat("en").format(totals.map(each => totalText(each, preview)));

/** @param {Preview} preview */
function consequence(preview) {
    const {stay, allowances, manual_lock: manualLock, lock} = preview.phone;
    const cleared = stay.totals.filter(total => total.resets);
    const hasDuration = cleared.some(total => total.period.startsWith("for="));

    return [cleared.length > 0 && `This clears ${totalsText(cleared, preview)}.`, "The next stay begins now.",
            stay.since_ms && stay.totals.length === 0 &&
                `The check-out of ${formatTime(stay.since_ms)} can then no longer be undone.`,
            hasDuration && "Undoing this would start a new period.",
            allowances.length > 0 && "The phone keeps the allowance that was set for it.",
            (manualLock || lock) && "The phone stays locked."].filter(Boolean).join(" ");
}

/** @param {Preview} preview */
const callWarning = ({calls, phone}) => calls === 0 ? "" : element(
    "p", {className: "banner"},
    `The phone ${phone.calls.length > 0 ? "has" : "may have"} ${plural(calls, "call")} in progress, which the ` +
    "amounts below do not include. A call is charged when it ends, so wait until then, or it is not collected.");

/** @param {Preview} preview */
function warningsOf(preview) {
    const {phone} = preview, kept = phone.stay.totals.filter(total => !total.resets);
    const cause = kept.some(total => may("write", total.name)) ? "this check-out cannot" : "your token may not";

    return [isUnknown(preview) && `The node does not know ${phone.phone}. Unless it is a new room, check its spelling.`,
            ...phone.notices.filter(notice => notice.about === "prices").map(notice => notice.message),
            kept.length > 0 && `The next guest starts with ${totalsText(kept, preview)}, which ${cause} reset.`,
    ].filter(Boolean);
}

/**
 * Reads the totals before the statements. The node then refuses the check-out if the sheet lacks a call.
 * @param {string} of @returns {Promise<Preview>}
 */
async function fetchPreview(of) {
    const [phone, prices] = await Promise.all([request("GET", "phone", {phone: of}), fetchPricesRevision()]);

    return {phone, prices, calls: phone.calls.length,
            statements: await fetchStay({of, name: phone.stay.quota, stay: "this"})};
}

/** @param {HTMLElement} details @param {Preview} preview */
function showPreview(details, preview) {
    const isDoubtful = preview.calls > 0 || isUnknown(preview) || preview.unreachable;
    // The sheet scrolls, so the keyboard must reach it.
    const sheet = Object.assign(staySheet(preview.statements, preview.phone),
                                {tabIndex: 0, role: "region", ariaLabel: "Statement"});

    $("#confirm").classList.add("has-sheet");
    details.replaceChildren(preview.unreachable ? element("p", {className: "banner"}, preview.unreachable) : "",
                            callWarning(preview), settlement(preview.statements, preview.phone, preview.calls), sheet,
                            ...warningsOf(preview).map(text => element("p", {className: "banner"}, text)));
    setText($("#confirm-text"), consequence(preview));
    Object.assign($("#confirm-submit"), {textContent: isDoubtful ? "Check out anyway" : "Check out",
                                         disabled: Boolean(preview.statements.stay.refusal)});
}

/**
 * Selects a stay's statement, unless the user has left the phone's page.
 * @param {string} of @param {string} stay @param {string} [name] A quota.
 */
function selectStay(of, stay, name) {
    if (!location.hash.startsWith("#phone?") || urlOptions().of !== of)
        return;
    revealLastStay(stay);
    location.replace(viewUrl("phone", {of, name, stay}));
}

/** @param {string} of @param {OpenStay} stay */
async function undoCheckOut(of, {n, removed}) {
    const action = removed ? "removal" : "check-out";
    const result = await request("POST", "phone/check-out/undo", {phone: of}, {n});

    notifyWritten(result.changed ? `Undid the ${action} of ${of}.` : `This ${action} has been undone already.`, result);
    selectStay(of, "this");
}

/** Returns the amounts that the node compares before it ends a stay. @param {OpenStay} stay */
export const shownTotals = stay =>
    Object.fromEntries(stay.totals.filter(total => total.amount !== null).map(total => [total.name, total.amount]));

/** @param {string} of @param {Preview} shown @param {string} key */
async function checkOut(of, {phone: {stay}, calls, unreachable}, key) {
    const totals = shownTotals(stay);
    const result = await request("POST", "phone/check-out", {phone: of},
                                 {n: stay.n, totals, force: calls > 0, ignore_unreachable: Boolean(unreachable)},
                                 {key, timeoutMs: HISTORY_TIMEOUT_MS});
    const next = await request("GET", "phone", {phone: of}).then(phone => phone.stay, () => null);

    if (result.state === "undone")
        return notifyWritten(`${of} was checked out, but someone has undone that.`, result);
    notifyWritten(`Checked out ${of}.`, result);
    if (next && next.may_undo)
        offerUndo(() => confirmUndoCheckOut(of, {...next, n: result.n}, true));
    selectStay(of, String(result.until_ms), stay.quota);
}

/** @param {string} of */
export async function confirmCheckOut(of) {
    const page = location.hash, key = newIdempotencyKey(), details = element("div", {className: "panel"});
    const shown = await fetchPreview(of);
    /** @param {Partial<Preview>} [known] What the node's refusal has revealed. */
    const update = async (known = {}) => {
        const current = await fetchPreview(of);

        if (!details.isConnected) // The dialog has been opened for another item meanwhile.
            throw new Error(`${of} was not checked out.`);
        // A second check-out would end an empty stay, and the first could no longer be undone.
        if (current.phone.stay.since_ms !== shown.phone.stay.since_ms) {
            $("#confirm-submit").disabled = true;
            throw new Error(`Someone else has checked out ${of}, or undone its last check-out. Close this dialog.`);
        }
        showPreview(details, Object.assign(shown, current, known, {calls: Math.max(current.calls, known.calls || 0)}));
    };
    /** @param {Error} error */
    const askAgain = async error => {
        const type = problemType(error);

        if (type === "node_unreachable") {
            await update({unreachable: refusalText(error), calls: shown.calls});
            throw new Error("Not checked out, because a node is unreachable.");
        }
        if (type === "call_in_progress") {
            await update({calls: 1}); // The node also knows of calls that ring, or that the token may not see.
            throw new Error(shown.phone.calls.length > 0 ? "Not checked out, because a call is in progress."
                : `Not checked out. ${refusalText(error)}`);
        }
        if (type !== "value_mismatch")
            throw error;
        await update();
        throw new Error("Not checked out, because the balance has changed. Check it, and click Check out again.");
    };
    const submit = async () => {
        const seen = {...shown};

        if (await fetchPricesRevision() !== seen.prices)
            await update({calls: seen.calls});
        if (shown.statements.stay.charge !== seen.statements.stay.charge)
            throw new Error("Not checked out, because the charge has changed. Check it, and click Check out again.");
        return checkOut(of, seen, key).catch(askAgain);
    };

    if (location.hash !== page || $("dialog[open]"))
        return;
    confirmAction("Check out", of, "", submit, details);
    showPreview(details, shown);
}

/**
 * @param {string} of @param {OpenStay} stay
 * @param {boolean} [isFresh] The user has just made the check-out, and need not confirm unless the phone was used.
 */
export async function confirmUndoCheckOut(of, stay, isFresh = false) {
    const isUsed = await fetchStay({of, name: stay.quota, stay: "this"}).then(hasBegun, () => null);
    const whose = stay.removed ? "users'" : "guests'";
    const text = [
        `The stay that ended ${formatTime(stay.since_ms)} continues` + (stay.undo_is_late
            ? ", but it is too late to restore its credit and totals."
            : ", with the totals that the check-out cleared."),
        isUsed === null && `Any calls since then become part of it, which joins two ${whose} bills.`,
        stay.removed && "The former user's label, lock and allowances return."];

    if (isFresh && isUsed === false)
        return undoCheckOut(of, stay);
    if ($("dialog[open]"))
        return;
    confirmAction("Undo", `the ${stay.removed ? "removal" : "check-out"} of ${of}`, text.filter(Boolean).join(" "),
                  () => undoCheckOut(of, stay), isUsed ? element(
                      "p", {className: "banner"}, `${of} has had calls or payments since then. This joins two ` +
                      `${whose} bills into one, and they cannot be separated again.`) : undefined);
    if (isUsed)
        setText($("#confirm-submit"), "Undo anyway");
}

/** Completes a check-out or an undo that was interrupted. @param {string} of */
export async function finishCheckOut(of) {
    const result = await request("POST", "phone/check-out", {phone: of}, {finish: true}, {key: newIdempotencyKey()});

    notifyWritten(result.state === "undone" ? `Undid the check-out of ${of}.` : `Checked out ${of}.`, result);
    selectStay(of, result.state === "closed" ? String(result.until_ms) : "this");
}
