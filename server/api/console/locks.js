// Locked phones: the list of fraud locks on the first page, and the confirmations that lock and unlock a phone.
import {listAll, may, problemType, request} from "./api.js";
import {$, confirmAction, element, formatTime, notifyWritten, phoneLink, plural, renderRows, setText} from "./dom.js";
import {labelElement} from "./labels.js";
import {LOCK_QUOTA} from "./quota_totals.js";

/** @typedef {{phone: string, name: string, period: string, bound: string, since_ms: number}} Lock */
/** @typedef {import("./phone.js").Phone} Phone */

const LOCKS_SHOWN = 20;
export const NO_PHONE = "no-phone"; // The key of the calls that no phone pays for.
const NO_PHONE_ADVICE = "Calls without a phone have spent their daily minutes under the fraud cap. Check the " +
    "forwards of incoming calls. Unlock clears this alert, and starts those minutes again.";
export const MANUAL_LOCK_NOTE = "TALLY_lock";
export const UNLOCK_ADVICE = "Someone else may be calling on this phone's account. First change its password and " +
    "remove its call forwards, and reload Asterisk (on FreePBX, click Apply Config), or those calls will resume.";

/** @param {AbortSignal} signal @returns {Promise<Lock[]>} */
export const readLocks = signal => listAll("locks", {}, signal);

/** @param {Lock & {label?: string}} lock */
const lockRow = ({phone, label, bound, since_ms: sinceMs}) => element("li", {}, element("div", {}, element(
    "p", {className: "usage"}, element("bdi", {className: "key"}, phoneLink(phone)), labelElement(label),
    element("span", {className: "hint"}, `Since ${formatTime(sinceMs)}`)),
element("small", {}, phone === NO_PHONE ? NO_PHONE_ADVICE : `After too many ${bound}`)));

/** @param {Lock[]} locks @param {Map<string, string>} labels */
export function showLocks(locks, labels) {
    const latest = [...locks].sort((a, b) => b.since_ms - a.since_ms).slice(0, LOCKS_SHOWN);
    const count = locks.filter(lock => lock.phone !== NO_PHONE).length;

    $("#locks").hidden = locks.length === 0;
    setText($("#locks h3"), count === 0 ? "Possible toll fraud"
        : `${plural(count, "phone")} ${count === 1 ? "is" : "are"} locked for toll fraud` +
            (locks.length > LOCKS_SHOWN ? `; these are the latest ${LOCKS_SHOWN}` : ""));
    renderRows($("#locks"), latest.map(lock => ({...lock, label: labels.get(lock.phone)})), lockRow);
}

/** @param {"read" | "write"} right */
export const mayManualLock = right => may(right, LOCK_QUOTA) || may(right, MANUAL_LOCK_NOTE);

/** Returns the phone's locks that the token may lift. @param {Phone} phone */
export const liftableLocks = ({lock, manual_lock: manual}) => [
    lock && may("write", LOCK_QUOTA) && {kind: "fraud", since_ms: lock.since_ms},
    manual && mayManualLock("write") && {kind: "manual", since_ms: manual.since_ms}].filter(Boolean);

/** Says what ends a phone's fraud lock, and who can do that. @param {Phone} phone */
export const fraudLockAdvice = ({phone, lock}) => !lock ? "" : phone === NO_PHONE ? NO_PHONE_ADVICE
    : "A fraud lock does not expire, and a top-up does not lift it. " + (may("write", LOCK_QUOTA)
        ? "Change the phone's password, remove its call forwards, and reload Asterisk (on FreePBX, click Apply " +
            "Config). Only then click Unlock."
        : `Ask your administrator to unlock the phone, or a supervisor who has the right write on ${LOCK_QUOTA}.`);

/** @param {Phone} phone */
export function confirmLock({phone}) {
    const doubt = element("p", {className: "question", role: "alert"});
    const text = "Its outside calls are refused until it is unlocked, and its metered calls in progress end within " +
        "about 30 seconds. Emergency calls still connect.";

    confirmAction("Lock", phone, text, () => request("PUT", "phone/lock", {phone, force: doubt.textContent !== ""}).then(
        result => notifyWritten(result.changed ? `Locked ${phone}.` : `${phone} is locked already.`, result),
        error => {
            if (problemType(error) !== "not_found" || !doubt.closest("dialog[open]"))
                throw error;
            setText(doubt, error.message);
            setText($("#confirm-submit"), "Lock anyway");
            return false;
        }), doubt);
}

/** @param {Phone} phone */
const unlockText = ({phone, lock, manual_lock: manual}) => phone === NO_PHONE ? NO_PHONE_ADVICE : [
    manual && `${manual.by} locked this phone, ${formatTime(manual.since_ms)}.`,
    manual && lock && "It is also locked for toll fraud.",
    lock && (may("write", LOCK_QUOTA) ? UNLOCK_ADVICE : "Your token may not lift that lock."),
].filter(Boolean).join(" ");

/**
 * Lifts only the locks that the page showed. A colleague may have lifted one, and the phone may have been locked again.
 * @param {Phone} shown
 */
export function confirmUnlock(shown) {
    const {phone} = shown, staysLocked = shown.lock && !may("write", LOCK_QUOTA);
    /** @param {Error} error */
    const explain = error => {
        throw problemType(error) !== "value_mismatch" ? error
            : new Error(`Not unlocked: ${phone} has been locked again. Close this dialog, and find out why.`);
    };

    confirmAction("Unlock", phone, unlockText(shown), async () => {
        const results = [];

        for (const lock of liftableLocks(shown))
            results.push(await request("DELETE", "phone/lock", {phone, ...lock}).catch(explain));
        notifyWritten(staysLocked ? `Lifted the manual lock. ${phone} is still locked for toll fraud.`
            : results.some(result => result.changed) ? `Unlocked ${phone}.` : `${phone} has been unlocked already.`,
                      results.find(result => result.status !== "FINAL") || results.at(-1));
    });
}
