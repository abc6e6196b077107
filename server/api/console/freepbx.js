// What differs behind the proxy of the FreePBX module, which owns the login and knows the prepaid extensions.
import {listAll, request, session} from "./api.js";
import {$} from "./dom.js";
import {PREPAID_QUOTA} from "./quota_totals.js";

const PROXY_PATH = "/modules/tally/console/index.php/";
const REUSE_MS = 10000;
const isProxied = location.pathname.endsWith(PROXY_PATH);
const isFromMenu = sessionStorage.getItem("from-menu") !== null;

/** @typedef {{user?: string, prepaid: string[], site?: string}} Facts The last two are in lower case. */
/** @type {Promise<Facts>} */
let facts = Promise.resolve({prepaid: []});
let dueMs = 0;

/** Returns FreePBX's user, its prepaid phones and its site's prefix. */
export function freepbxFacts() {
    if (isProxied && performance.now() >= dueMs) {
        const previous = facts;

        facts = request("GET", "freepbx").catch(() => previous);
        dueMs = performance.now() + REUSE_MS;
    }
    return facts;
}

/** @param {{name: string, period?: string, amount: number}} total */
const isCredit = ({name, period, amount}) => name === PREPAID_QUOTA && period === "none" && amount < 0;

/**
 * Corrects the verdict on a prepaid phone without credit. The node learns that it is prepaid only from its next call.
 * @template {import("./phone_search.js").Match} T @param {T} phone @returns {T}
 */
const withoutCredit = phone => ["ok", "unknown"].includes(phone.state)
    ? {...phone, state: "no-credit", summary: "No credit", summary_parts: undefined} : phone;

/**
 * Marks whether FreePBX has made an extension prepaid, and corrects its verdict. Other phones may be of another PBX.
 * @param {import("./phone.js").Phone} phone @param {Facts} known @returns {import("./phone.js").Phone}
 */
export function withPrepaid(phone, {user, prepaid, site = ""}) {
    const name = phone.phone.toLowerCase();
    const isExtension = user !== undefined && name.startsWith(site) && /^\d+$/.test(name.slice(site.length));

    if (!prepaid.includes(name))
        return isExtension ? {...phone, isPrepaid: false} : phone;
    return {...phone.balances.some(isCredit) ? phone : withoutCredit(phone), isPrepaid: true};
}

/**
 * Returns a function that corrects the verdict of a listed phone, which comes without its balances.
 * @param {AbortSignal} signal
 * @returns {Promise<(match: import("./phone_search.js").Match) => import("./phone_search.js").Match>}
 */
export async function verdictCorrector(signal = new AbortController().signal) {
    const lackCredit = new Set((await freepbxFacts()).prepaid);
    const totals = lackCredit.size > 0 ? await listAll("quotas", {name: PREPAID_QUOTA}, signal) : [];

    for (const {of = ""} of totals.filter(isCredit))
        lackCredit.delete(of.toLowerCase());
    return match => lackCredit.has(match.phone.toLowerCase()) ? withoutCredit(match) : match;
}

/**
 * Fetches a new token through FreePBX's menu item, which may ask for a login. Returns false without the proxy, or if
 * the tab has just come from there, which would repeat forever.
 */
export function signInAtFreepbx() {
    if (!isProxied || isFromMenu)
        return false;
    location.replace(location.pathname.replace(PROXY_PATH, "/config.php?display=tallyconsole") + location.hash);
    return true;
}

export function adaptToProxy() {
    if (!isProxied)
        return;
    sessionStorage.removeItem("from-menu");
    $("header").classList.add("proxied");
    // The user has no token to sign in with.
    $("#sign-out").textContent = "Back to FreePBX";
    $("#sign-out").onclick = () => location.assign(location.pathname.replace(PROXY_PATH, "/config.php"));
    for (const type of ["pointerdown", "keydown", "wheel"])
        addEventListener(type, () => session.hasInput = true, {capture: true, passive: true});
}
