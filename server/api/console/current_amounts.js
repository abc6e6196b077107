// The first amounts on a phone's page: those of the month that the URL names, or else those of the room's current
// guest. They precede the latest check-out's, which a clerk could otherwise take for them.
import {$, element, viewUrl} from "./dom.js";
import {fetchStay, hasBegun, hasGuests, staySummary} from "./stay_sheet.js";

/** @typedef {import("./phone.js").Phone} Phone */

const card = $("#phone-current");
let latestRead = 0;

/** Hides the amounts if they are those of another phone, range or stay. @param {Phone} phone */
export function hideOutdatedAmounts({stay}) {
    const subject = JSON.stringify([location.hash, stay.since_ms]);

    if (card.dataset.subject !== subject)
        card.hidden = true;
    card.dataset.subject = subject;
}

/** @param {string} title @param {(Node | string)[]} content */
export function showCurrentAmounts(title, content) {
    card.hidden = false;
    card.replaceChildren(element("h3", {}, title), ...content);
}

/** @param {Phone} phone @param {string} name */
function offerFirstStay({phone: of, stay}, name) {
    if (stay.may_check_out && stay.totals.length > 0)
        showCurrentAmounts("This stay", [element(
            "p", {className: "hint"}, "The phone has never been checked out, so this stay has all its calls. ",
            element("a", {href: viewUrl("phone", {of, name, stay: "this"})}, "Show its amounts"))]);
}

/**
 * Shows the open stay, once that stay has a call or a payment.
 * @param {Phone} phone @param {string} name A quota whose history the token may see.
 * @param {import("./stay_sheet.js").StayStatements | undefined} shown The stay in the statement, if that shows one.
 * @param {AbortSignal} signal
 */
export async function loadOpenStay(phone, name, shown, signal) {
    const read = ++latestRead;
    const isShown = shown && shown.stay.until_ms === null;

    if (!name || phone.stay.removed)
        return;
    // The first stay spans the whole log, which is not worth reading for every office phone.
    if (!hasGuests(phone) && !isShown)
        return offerFirstStay(phone, name);
    const result = isShown ? shown
        : await fetchStay({of: phone.phone, name, stay: "this"}, signal).catch(error => error);

    if (signal.aborted || read !== latestRead)
        return;
    if (result instanceof Error)
        showCurrentAmounts("This stay",
                           [element("p", {className: "banner"}, `Its amounts could not be read. ${result.message}`)]);
    else if (hasBegun(result))
        showCurrentAmounts("This stay", staySummary(result, phone));
    else
        card.hidden = true;
}
