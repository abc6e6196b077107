// The page of one phone or caller: the node's verdict, what it rests on, and the remedies. The URL names the key, as
// in #phone?of=204.
import {may, request, session} from "./api.js";
import {billedBalance, confirmCheckOut, mayCheckOut} from "./check_out.js";
import {openTopUp} from "./corrections.js";
import {$, element, formatTime, historyLink, onClick, periodText, renderRows, rowButton, setText,
        urlOptions} from "./dom.js";
import {confirmUnlock} from "./locks.js";
import {openNewKey} from "./new_key.js";
import {PREPAID_QUOTA} from "./quota_totals.js";
import {loadStatement} from "./statement.js";

/**
 * @typedef {{name: string, period: string, amount: number, max: number | null, left: number | null, prepaid: boolean,
 *            ends_ms: number | null}} Balance
 * @typedef {{name: string, since_ms: number, channel: string | null}} Call
 * @typedef {{time_ms: number, cause: string, name: string, message: string, entry: string | null,
 *            number: string | null}} Refusal
 * @typedef {{phone: string, state: string, summary: string, lock: {name: string, since_ms: number} | null,
 *            balances: Balance[], calls: Call[], refusals: Refusal[], refusals_since_ms: number, node: string,
 *            top_up: {name: string, period: string} | null}} Phone Phone in openapi.json.
 */

const LOCK_QUOTA = "toll-fraud";

const section = $("#phone-view");

/** @param {string} of @param {Partial<Balance>} balance @returns {import("./usage.js").Quota} */
const quotaOf = (of, {name, period, amount = 0, max, prepaid, ends_ms: endsMs}) =>
    ({name, of, period, amount, prepaid, max: max || undefined, ends_ms: endsMs || undefined});

/** @param {Balance} balance */
function leftText({amount, max, left, prepaid}) {
    if (left === null)
        return amount < 0 ? `${(-amount).toLocaleString()} extra` : `${amount.toLocaleString()} used`;
    if (prepaid)
        return left < 0 ? `Owes ${(-left).toLocaleString()}` : `${left.toLocaleString()} left`;
    return amount < 0 ? `${left.toLocaleString()} left` : `${amount.toLocaleString()} of ${max.toLocaleString()} used`;
}

/** @param {Balance & {of: string, hasButton: boolean}} balance */
function balanceRow(balance) {
    const {name, of, period, amount, max, left, prepaid, ends_ms: endsMs} = balance, quota = quotaOf(of, balance);
    const end = endsMs ? `, ${period.startsWith("for=") ? "falls" : "resets"} ${formatTime(endsMs)}` : "";

    return element("li", {}, element(
        "div", {className: left !== null && left <= 0 ? "danger" : ""},
        element("p", {className: "usage"},
                element("bdi", {className: "key"}, historyLink({kind: "quota", name, of, period}, name)),
                element("span", {}, leftText(balance))),
        max ? element("progress", {max, value: amount, ariaHidden: "true"}) : "",
        element("small", {}, prepaid ? "Prepaid credit" : `Counted ${periodText(period)}${end}`)),
    balance.hasButton ? rowButton("Top up", quota, () => openTopUp(quota), periodText(period)) : "");
}

/** @param {Call} call */
const callRow = ({name, since_ms: sinceMs, channel}) => element("li", {}, element(
    "div", {}, element("p", {}, `Since ${formatTime(sinceMs, "medium")}`),
    element("small", {}, element("bdi", {}, [name, channel].filter(Boolean).join(", ")))));

/** @param {Refusal} refusal */
const refusalRow = ({time_ms: timeMs, message, entry, number}) => element("li", {}, element(
    "div", {}, element("p", {}, message),
    element("small", {}, formatTime(timeMs, "medium"), ...number ? [", dialed ", element("bdi", {}, number)] : [],
            ...entry ? [", matched the entry ", element("bdi", {}, entry)] : [])));

/** Asks for the quota, because the node knows of none that caps the phone. @param {string} phone */
async function chooseTopUp(phone) {
    /** @type {{quotas: {name: string, keyed: boolean}[]}} */
    const {quotas} = await request("GET", "usage");

    openNewKey(urlOptions().name || "", phone, quotas.filter(quota => quota.keyed).map(quota => quota.name));
}

/** @param {Phone} phone */
function showActions({phone, lock, balances, calls, top_up: target}) {
    const quota = target && quotaOf(
        phone, balances.find(each => each.name === target.name && each.period === target.period) || target);
    const billed = billedBalance(balances, target);

    Object.assign($("#phone-unlock"), {hidden: !lock || !may("write", lock.name),
                                       onclick: () => confirmUnlock(phone, lock)});
    Object.assign($("#phone-top-up"), {hidden: quota ? !may("correct", quota.name) : session.token.correct.length === 0,
                                       className: lock ? "" : "primary"});
    onClick($("#phone-top-up"), async () => quota
        ? openTopUp(quota, undefined, !balances.some(each => each.prepaid || (each.name === PREPAID_QUOTA && each.amount)))
        : chooseTopUp(phone));
    $("#phone-check-out").hidden = !mayCheckOut(billed);
    onClick($("#phone-check-out"), () => confirmCheckOut(quotaOf(phone, billed), calls.length, balances));
}

/** Returns what the verdict and its buttons leave out. @param {Phone} phone */
function verdictHint({balances}) {
    const usedUp = balances.find(each => each.period.startsWith("per=") && each.left !== null && each.left <= 0);

    return [usedUp && balances.some(each => each.prepaid) &&
                `Credit alone does not help: top up ${usedUp.name} under Balances.`,
            !may("read", LOCK_QUOTA) && "Your token may not see locks, so the phone could be locked.",
            !session.token.read.includes("*") && "This covers only the quotas and lists that you may see.",
    ].filter(Boolean).join(" ");
}

/** @param {Phone} phone */
function showPhone(phone) {
    const {phone: of, state, balances, calls, refusals} = phone;
    const scope = `at this node (${phone.node}), since ${formatTime(phone.refusals_since_ms)}.`;

    setText($("h2", section), of);
    $("#phone-verdict").dataset.verdict = state === "unknown" ? "" : state === "ok" ? "ok" : "not ok";
    setText($("#phone-summary"), phone.summary);
    setText($("#phone-hint"), verdictHint(phone));
    showActions(phone);
    renderRows($("#phone-balances"), balances.map(each =>
        ({...each, of, hasButton: balances.length > 1 && may("correct", each.name)})), balanceRow);
    setText($("#phone-balances > .hint"), balances.length > 0 ? "" : "None in the quotas that you may see.");
    renderRows($("#phone-calls"), calls, callRow);
    setText($("#phone-calls > .hint"), calls.length > 0 ? "" : "None in the limits and caps that you may see.");
    renderRows($("#phone-refusals"), refusals, refusalRow);
    setText($("#phone-refusals > .hint"), `${refusals.length > 0 ? "The latest" : "None"} ${scope}`);
}

/** @param {AbortSignal} signal @param {boolean} isPoll */
export async function loadPhone(signal, isPoll) {
    const {of = ""} = urlOptions(), content = $("#phone");

    // The buttons of the previous phone must not stay under this one's name.
    if (content.dataset.of !== of) {
        content.dataset.of = of;
        content.hidden = true;
        setText($("h2", section), of);
    }
    const phone = await request("GET", "phone", {phone: of});
    signal.throwIfAborted();
    showPhone(phone);
    if (!isPoll || content.hidden)
        loadStatement(phone); // Reading the log may take a while, so the page does not wait for it.
    content.hidden = false;
}
