// Locked phones: their list on the first page, and the confirmation that unlocks one.
import {listAll, request, writePath} from "./api.js";
import {$, confirmAction, element, formatTime, notifyWritten, phoneLink, plural, renderRows, setText} from "./dom.js";

/** @typedef {{phone: string, name: string, period: string, since_ms: number}} Lock */

const LOCKS_SHOWN = 20;
export const UNLOCK_ADVICE = "Someone else may be calling on this phone's account. First change its password and " +
    "remove its call forwards, or those calls will resume.";

/** @param {AbortSignal} signal @returns {Promise<Lock[]>} */
export const readLocks = signal => listAll("locks", {}, signal);

/** @param {Lock} lock */
const lockRow = ({phone, since_ms: sinceMs}) => element("li", {}, element("div", {}, element(
    "p", {className: "usage"}, element("bdi", {className: "key"}, phoneLink(phone)),
    element("span", {className: "hint"}, `Since ${formatTime(sinceMs)}`))));

/** @param {Lock[]} locks */
export function showLocks(locks) {
    $("#locks").hidden = locks.length === 0;
    setText($("#locks h3"), `${plural(locks.length, "phone")} ${locks.length === 1 ? "is" : "are"} locked` +
            (locks.length > LOCKS_SHOWN ? `; these are the latest ${LOCKS_SHOWN}` : ""));
    renderRows($("#locks"), [...locks].sort((a, b) => b.since_ms - a.since_ms).slice(0, LOCKS_SHOWN), lockRow);
}

/**
 * Lifts only the lock that the page showed. A colleague may have lifted it, and the phone may have been locked again.
 * @param {string} phone @param {{name: string, since_ms: number}} shown
 */
export function confirmUnlock(phone, shown) {
    confirmAction("Unlock", phone, UNLOCK_ADVICE, async () => {
        const {lock} = await request("GET", "phone", {phone});

        if (!lock)
            return notifyWritten(`${phone} has been unlocked already.`, {status: "FINAL"});
        if (lock.since_ms !== shown.since_ms)
            throw new Error(`Not unlocked: ${phone} has been locked again, ${formatTime(lock.since_ms)}. ` +
                            "Close this dialog, and find out why.");
        notifyWritten(`Unlocked ${phone}.`, await request("DELETE", writePath("quotas", lock.name), {of: phone}),
                      `${phone} has been unlocked already.`);
    });
}
