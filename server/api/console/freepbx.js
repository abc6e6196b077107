// What differs behind the proxy of the FreePBX module, which owns the login and knows the prepaid extensions.
import {request, session} from "./api.js";
import {$} from "./dom.js";
import {PREPAID_QUOTA} from "./quota_totals.js";

const PROXY_PATH = "/modules/tally/console/index.php/";
const REUSE_MS = 10000;
const isProxied = location.pathname.endsWith(PROXY_PATH);

/** @type {Promise<{user?: string, prepaid: string[]}>} */
let facts = Promise.resolve({prepaid: []});
let dueMs = 0;

/** Returns the name of FreePBX's user, and the prepaid phones in lower case. An older module provides neither. */
export function freepbxFacts() {
    if (isProxied && performance.now() >= dueMs) {
        const previous = facts;

        facts = request("GET", "freepbx").catch(() => previous);
        dueMs = performance.now() + REUSE_MS;
    }
    return facts;
}

/**
 * Marks a phone that FreePBX has made prepaid, and corrects its verdict. The node learns that only from its next call.
 * @param {import("./phone.js").Phone} phone @param {string[]} prepaid @returns {import("./phone.js").Phone}
 */
export function withPrepaid(phone, prepaid) {
    if (!prepaid.includes(phone.phone.toLowerCase()))
        return phone;
    const hasCredit = phone.balances.some(each => each.name === PREPAID_QUOTA && each.period === "none" &&
                                                  each.amount < 0);
    const isRefused = !hasCredit && ["ok", "unknown"].includes(phone.state);

    return {...phone, isPrepaid: true,
            ...isRefused && {state: "no-credit", summary: "No credit", summary_parts: undefined}};
}

export function adaptToProxy() {
    if (!isProxied)
        return;
    $("header").classList.add("proxied");
    // The user has no token to sign in with.
    $("#sign-out").textContent = "Back to FreePBX";
    $("#sign-out").onclick = () => location.assign(location.pathname.replace(PROXY_PATH, "/config.php"));
    for (const type of ["pointerdown", "keydown", "wheel"])
        addEventListener(type, () => session.hasInput = true, {capture: true, passive: true});
}
