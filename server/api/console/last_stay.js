// The amounts of a phone's latest check-out. They are below its buttons, because the statement is far down the page,
// and usually shows the next stay.
import {problemType} from "./api.js";
import {$, element, urlOptions, viewUrl} from "./dom.js";
import {settlement} from "./settlement.js";
import {fetchStay, hasGuests, staySummary} from "./stay_sheet.js";

/** @typedef {import("./phone.js").Phone} Phone */

const card = $("#phone-bill");
/** It prints the page's statement, so it is offered only while that shows the same stay. */
const printButton = element(
    "button", {id: "phone-print", className: "primary", onclick: () => $("#statement-print").click()}, "Print");
let stayToReveal = "", stayToSettle = "";

/**
 * When a stay's amounts are next shown, they say what to charge and refund, and are scrolled into view.
 * @param {string} stay Its id.
 */
export function revealLastStay(stay) {
    stayToReveal = stayToSettle = stay;
}

/** @param {Phone} phone */
const subjectOf = ({phone, stay}) => JSON.stringify([phone, stay.since_ms]);

export function hideLastStay() {
    card.hidden = true;
}

/**
 * Call this when the statement is about to be read again. It hides the amounts if they are those of another phone or
 * check-out.
 * @param {Phone} phone
 */
export function hideOutdatedStay(phone) {
    printButton.hidden = true;
    if (card.dataset.subject !== subjectOf(phone))
        hideLastStay();
}

/** @param {Phone} phone @param {(Node | string)[]} content */
function show(phone, content) {
    card.hidden = false;
    card.dataset.subject = subjectOf(phone);
    card.replaceChildren(element("div", {className: "title"}, element("h3", {}, "Last stay"), printButton), ...content);
}

function reveal() {
    card.scrollIntoView({block: "nearest"});
    printButton.scrollIntoView({block: "nearest"}); // The card can be taller than a phone's screen.
    if (!$("input:focus, select:focus"))
        printButton.focus({preventScroll: true});
}

/**
 * @param {Phone} phone @param {string} name A quota whose history the token may see.
 * @param {import("./stay_sheet.js").StayStatements | undefined} shown The stay in the statement, if that shows one.
 * @param {AbortSignal} signal
 */
export async function loadLastStay(phone, name, shown, signal) {
    const {phone: of, stay: {since_ms: endMs}} = phone, stay = String(endMs);
    const isShown = shown && shown.stay.until_ms === endMs;

    if (!hasGuests(phone) || !name)
        return;
    try {
        const statements = isShown ? shown : await fetchStay({of, name, stay}, signal);

        signal.throwIfAborted();
        printButton.hidden = !isShown;
        // A clerk who comes back to the room later must not be told to refund its credit again.
        show(phone, [isShown && stay === stayToSettle ? settlement(statements, phone) : "",
                     ...staySummary(statements, phone), isShown ? "" : element(
                         "a", {className: "hint", href: viewUrl("phone", {of, name: statements.stay.quota, stay})},
                         "Show its statement below")]);
    } catch (error) {
        signal.throwIfAborted();
        if (problemType(error) !== "not_found") // The log keeps a stay only for some weeks.
            show(phone, [element("p", {className: "banner"}, `Its amounts could not be read. ${error.message}`)]);
    }
    if (stay === stayToReveal)
        reveal();
    stayToReveal = "";
}

addEventListener("hashchange", () => {
    if (urlOptions().stay !== stayToSettle)
        stayToSettle = "";
});
