// The console's entry point: signing in and out, and keeping the current view up to date.
import {request, session} from "./api.js";
import {loadCounters} from "./counters.js";
import {$, onSubmit, showError} from "./dom.js";
import {loadNotes, loadSwitches} from "./notes.js";
import {loadOverview, showStatus} from "./overview.js";
import {POLL_MS, watchStatus} from "./status.js";
import {loadLimits, loadQuotas} from "./usage.js";

const VIEWS = [{name: "overview", load: loadOverview, polls: true}, {name: "counters", load: loadCounters, polls: true},
               {name: "notes", load: loadNotes, polls: false}, {name: "switches", load: loadSwitches, polls: true},
               {name: "limits", load: loadLimits, polls: true}, {name: "quotas", load: loadQuotas, polls: false}];

let loading = new AbortController();

/** Shows and loads the view that the URL names. A view that fails to load is retried. */
async function showView() {
    const view = VIEWS.find(each => location.hash === `#${each.name}`) || VIEWS[0];
    const section = $(`#${view.name}-view`);
    let failed = false;

    loading.abort();
    if ($("#console").hidden || document.hidden)
        return;
    const {signal} = loading = new AbortController();
    for (const each of VIEWS) {
        $(`#${each.name}-view`).hidden = each !== view;
        // A view keeps its old numbers until it has been loaded again.
        if (each !== view)
            $(`#${each.name}-view`).classList.add("stale");
        $(`nav [href="#${each.name}"]`).ariaCurrent = each === view ? "page" : null;
    }
    try {
        await view.load(signal);
        showError(section, "");
    } catch (error) {
        failed = true;
        if (!signal.aborted && error instanceof Error)
            showError(section, `${error.message} What you see may be out of date. Retrying…`);
    }
    if (!signal.aborted)
        section.classList.toggle("stale", failed);
    if (view.polls || failed)
        setTimeout(() => signal.aborted || showView(), POLL_MS);
}

/** @param {string} secret */
async function signIn(secret) {
    if (!/^[!-~]+$/.test(secret))
        throw new Error("A token has no spaces or accents. Copy it again, without the text around it.");
    session.secret = secret;
    session.token = await request("GET", "token");
    const {node} = await request("GET", "status");
    sessionStorage.setItem("token", secret);
    $("#secret").value = "";
    $("#identity").textContent = `${session.token.name} at ${node}`;
    for (const button of document.querySelectorAll(".writes"))
        button.toggleAttribute("hidden", session.token.write.length === 0);
    $("#sign-in").hidden = true;
    $("#console").hidden = false;
    session.onRejected = signOut;
    watchStatus(showStatus);
    showView();
    $("section:not([hidden]) h2").focus();
}

/** Reloads the page, which discards all that the token has read. @param {string} reason */
function signOut(reason) {
    sessionStorage.removeItem("token");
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
for (const type of ["hashchange", "refresh", "visibilitychange"])
    addEventListener(type, showView);
addEventListener("hashchange", () => showError($("#switch-failure"), ""));
onSubmit($("#sign-in form"), () => signIn($("#secret").value.trim()));
$("#sign-out").onclick = () => signOut("");
session.onRejected = () => sessionStorage.removeItem("token");

const saved = sessionStorage.getItem("token");
if (saved)
    signIn(saved).catch(showSignIn);
else
    showSignIn(sessionStorage.getItem("reason") || "");
sessionStorage.removeItem("reason");
