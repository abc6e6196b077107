// The console's entry point: signing in and out, and keeping the current view up to date.
import {loadActivity} from "./activity.js";
import {nodeTimeMs, problemType, request, session} from "./api.js";
import {loadBill} from "./bill.js";
import {loadCounters} from "./counters.js";
import {$, formatTime, onSubmit, refresh, setText, showError, urlOptions, warn, withdrawUndo} from "./dom.js";
import {adaptToProxy, freepbxFacts, signInAtFreepbx} from "./freepbx.js";
import {loadHistory} from "./history.js";
import {takeImportProgress} from "./import_undo.js";
import {loadNotes, loadSwitches} from "./notes.js";
import {loadOverview, showStatus} from "./overview.js";
import {loadPhone} from "./phone.js";
import {loadPhones} from "./phone_list.js";
import {hideIrrelevant} from "./relevance.js";
import {POLL_MS, watchStatus} from "./status.js";
import {loadLimits, loadQuotas} from "./usage.js";
import {loadVoteResults} from "./vote_results.js";
import {loadVotes} from "./votes.js";

const SCAN_MS = 10000; // interval for the views that make the node scan a table
const TABS_PER_ROW = 6; // on a narrow screen
const SCAN_PAUSE = 20; // After a slow scan, the pause is this many times as long as the scan.

/**
 * A view that is not live shows when it was loaded. One without `pollMs` reads the log, which is so costly that only
 * the user reloads it. `tab` is the link in the header that leads to the view, if that has another name.
 * @type {{name: string, load: (signal: AbortSignal, isPoll: boolean) => Promise<void>, pollMs?: number,
 *         tab?: string}[]}
 */
const VIEWS = [
    {name: "overview", load: loadOverview, pollMs: POLL_MS},
    {name: "counters", load: loadCounters, pollMs: POLL_MS},
    {name: "votes", load: loadVotes, pollMs: SCAN_MS},
    {name: "vote", load: loadVoteResults, pollMs: POLL_MS, tab: "votes"},
    {name: "notes", load: loadNotes, pollMs: SCAN_MS, tab: "lists"},
    {name: "switches", load: loadSwitches, pollMs: POLL_MS},
    {name: "limits", load: loadLimits, pollMs: POLL_MS},
    {name: "quotas", load: loadQuotas, pollMs: SCAN_MS},
    {name: "phones", load: loadPhones, pollMs: SCAN_MS},
    {name: "phone", load: loadPhone, pollMs: POLL_MS, tab: "phones"},
    {name: "bill", load: loadBill},
    {name: "activity", load: loadActivity},
    {name: "history", load: loadHistory}];

let loading = new AbortController();
let isWaiting = false; // The view has not been loaded, because the page is hidden.

function currentView() {
    const [name] = location.hash.slice(1).split("?");
    return VIEWS.find(each => each.name === name) || VIEWS.find(each => each.tab === name) || VIEWS[0];
}

/** @param {number} delayMs @param {AbortSignal} signal */
function schedulePoll(delayMs, signal) {
    setTimeout(() => {
        // A scan waits while a dialog is open, because it replaces the names that the dialog suggests.
        if (!signal.aborted && currentView().pollMs === SCAN_MS && $("dialog[open]"))
            schedulePoll(POLL_MS, signal);
        else if (!signal.aborted)
            showView(true);
    }, delayMs);
}

/** Reloads the page if the token's rights have changed, which removes what it may no longer see. */
async function checkRights() {
    const token = await request("GET", "token").catch(() => session.token);

    if (JSON.stringify(token) !== JSON.stringify(session.token))
        location.reload();
}

/** Shows and loads the view that the URL names. A view that polls is retried if it fails. @param {boolean} isPoll */
async function showView(isPoll = false) {
    const view = currentView(), section = $(`#${view.name}-view`), beganMs = performance.now();
    const tab = view.name === "history" ? `${urlOptions().kind}s` : view.tab || view.name;
    let failed = false;

    loading.abort();
    isWaiting = document.hidden;
    if ($("#console").hidden || isWaiting)
        return;
    const {signal} = loading = new AbortController();
    // A dialog belongs to the view that opened it, which the browser's Back button can leave.
    if (section.hidden)
        document.querySelectorAll("dialog").forEach(dialog => dialog.close());
    const losesFocus = section.hidden && $("section :focus");
    for (const each of VIEWS) {
        $(`#${each.name}-view`).hidden = each !== view;
        // A view keeps its old numbers until it has been loaded again.
        if (each !== view)
            $(`#${each.name}-view`).classList.add("stale");
    }
    if (losesFocus)
        $("h2", section).focus({preventScroll: true});
    for (const link of document.querySelectorAll("header nav a"))
        link.ariaCurrent = link.getAttribute("href") === `#${tab}` ? "page" : null;
    section.classList.add("loading"); // Its rows and buttons may still move.
    try {
        await view.load(signal, isPoll);
        showError(section, "");
    } catch (error) {
        failed = true;
        if (problemType(error) === "forbidden")
            checkRights();
        if (!signal.aborted && error instanceof Error)
            showError(section, view.pollMs ? `${error.message} What you see may be out of date. Retrying…` : error);
    }
    if (signal.aborted)
        return;
    section.classList.remove("loading");
    section.classList.toggle("stale", failed);
    const tookMs = performance.now() - beganMs;
    if (!failed && view.pollMs !== POLL_MS)
        setText($(".loaded", section), `As of ${formatTime(nodeTimeMs() - tookMs, "medium")}`);
    if (view.pollMs)
        schedulePoll(failed || view.pollMs === POLL_MS ? POLL_MS : Math.max(SCAN_MS, SCAN_PAUSE * tookMs), signal);
}

/** @param {string} secret */
async function signIn(secret) {
    if (!/^[!-~]+$/.test(secret))
        throw new Error("A token has no spaces or accents. Copy it again, without the text around it.");
    session.secret = secret;
    session.token = await request("GET", "token");
    const [{node, nodes}, {user}] = await Promise.all([request("GET", "status"), freepbxFacts()]);
    await hideIrrelevant(Boolean(nodes));
    sessionStorage.setItem("token", secret);
    $("#secret").value = "";
    $("#identity").textContent = `${user || session.token.name} at ${node}`;
    for (const button of document.querySelectorAll(".writes"))
        button.toggleAttribute("hidden", session.token.write.length === 0);
    for (const each of document.querySelectorAll(".needs-history"))
        each.toggleAttribute("hidden", session.token.history.length === 0 || session.token.read.length === 0);
    const tabs = document.querySelectorAll("header nav a:not([hidden], .irrelevant)").length;
    $("header nav").style.setProperty("--tabs", Math.ceil(tabs / Math.ceil(tabs / TABS_PER_ROW)));
    $("#console").classList.toggle("corrects", session.token.correct.length > 0);
    $("#sign-in").hidden = true;
    $("#console").hidden = false;
    session.onRejected = signOut;
    watchStatus(showStatus);
    showView();
    $("section:not([hidden]) h2").focus();
}

/** Removes the token from the tab's storage, and the name of the list that it has read. */
function forgetToken() {
    sessionStorage.removeItem("token");
    sessionStorage.removeItem("list");
}

/** Reloads the page, which discards all that the token has read. @param {string} reason */
function signOut(reason) {
    forgetToken();
    sessionStorage.setItem("reason", reason);
    location.reload();
}

/** @param {unknown} error */
function showSignIn(error) {
    $("#sign-in").hidden = false;
    showError($("#sign-in"), error);
    $("#secret").focus();
}

/**
 * Moves the secret of a link such as /#token=SECRET into the tab's storage, and replaces the link's history entry.
 * Returns false if the URL has no token.
 */
function takeTokenFromUrl() {
    const secret = new URLSearchParams(location.hash.slice(1).replace(/\+/g, "%2B")).get("token");

    if (secret === null)
        return false;
    history.replaceState(null, "", location.pathname + location.search);
    sessionStorage.setItem("token", secret);
    return true;
}

takeTokenFromUrl();
// Opening such a link in a tab that shows the console changes only the fragment.
addEventListener("hashchange", () => takeTokenFromUrl() && location.reload());
for (const type of ["hashchange", "refresh"])
    addEventListener(type, () => showView());
addEventListener("visibilitychange", () => (currentView().pollMs || isWaiting) && showView());
for (const button of document.querySelectorAll(".refresh"))
    button.addEventListener("click", refresh);
$("#close-warning").onclick = () => warn("");
$("#close-toast").onclick = withdrawUndo;
addEventListener("hashchange", () => showError($("#switch-failure"), ""));
onSubmit($("#sign-in form"), () => signIn($("#secret").value.trim()));
$("#sign-out").onclick = () => {
    history.replaceState(null, "", location.pathname + location.search); // The next user starts at the overview.
    signOut("");
};
adaptToProxy();
session.onRejected = forgetToken;

const saved = sessionStorage.getItem("token"), interrupted = takeImportProgress();
/** @param {string} reason */
const showSignedOut = reason => signInAtFreepbx() || showSignIn(`${reason} ${interrupted}`.trim());

warn(interrupted);
if (saved)
    signIn(saved).catch(error => showSignedOut(error.message));
else
    showSignedOut(sessionStorage.getItem("reason") || "");
sessionStorage.removeItem("reason");
