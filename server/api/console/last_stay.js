// The amounts of a phone's latest check-out. They are below its buttons, because the statement is far down the page,
// and usually shows the next stay.
import {problemType} from "./api.js";
import {$, element, viewUrl} from "./dom.js";
import {fetchStay, staySummary} from "./stay_sheet.js";

/** @typedef {import("./phone.js").Phone} Phone */

const card = $("#phone-bill");
let stayToReveal = "";

/** Scrolls a stay's amounts into view when they are next shown. @param {string} stay Its id. */
export function revealLastStay(stay) {
    stayToReveal = stay;
}

/** @param {Phone} phone */
const subjectOf = ({phone, stay}) => JSON.stringify([phone, stay.since_ms]);

export function hideLastStay() {
    card.hidden = true;
}

/** Hides the amounts if they are those of another phone or check-out. @param {Phone} phone */
export function hideOutdatedStay(phone) {
    if (card.dataset.subject !== subjectOf(phone))
        hideLastStay();
}

/** @param {Phone} phone @param {(Node | string)[]} content */
function show(phone, content) {
    card.hidden = false;
    card.dataset.subject = subjectOf(phone);
    card.replaceChildren(element("h3", {}, "Last stay"), ...content);
}

/**
 * @param {Phone} phone @param {string} name A quota whose history the token may see.
 * @param {import("./stay_sheet.js").StayStatements | undefined} shown The stay in the statement, if that shows one.
 * @param {AbortSignal} signal
 */
export async function loadLastStay(phone, name, shown, signal) {
    const {phone: of, stay: {since_ms: endMs}} = phone, stay = String(endMs);
    const isShown = shown && shown.stay.until_ms === endMs;

    if (!endMs || !name)
        return;
    try {
        const statements = isShown ? shown : await fetchStay({of, name, stay}, signal);

        signal.throwIfAborted();
        show(phone, [...staySummary(statements, phone), isShown ? "" : element(
            "a", {className: "hint", href: viewUrl("phone", {of, name: statements.stay.quota, stay})},
            "Show its statement below")]);
    } catch (error) {
        signal.throwIfAborted();
        if (problemType(error) !== "not_found") // The log keeps a stay only for some weeks.
            show(phone, [element("p", {className: "banner"}, `Its amounts could not be read. ${error.message}`)]);
    }
    if (stay === stayToReveal)
        card.scrollIntoView({block: "nearest"});
    stayToReveal = "";
}
