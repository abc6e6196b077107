// The list of the phones that the outbound rules know, each with the node's verdict. The page keeps the whole list, so
// that it can sort and filter at once. A search also asks the node, which knows other callers too.
import {list, request} from "./api.js";
import {$, focusRow, plural, refresh, renderRows, setText, showError, urlOptions} from "./dom.js";
import {verdictCorrector} from "./freepbx.js";
import {openImporter} from "./importer.js";
import {LABELS_LIST, mayEditLabels} from "./labels.js";
import {SortOrder, byText, comparePhones, phoneMatcher} from "./phone_filter.js";
import {distinctPhones, findPhones, openOnEnter, phoneRow} from "./phone_search.js";
import {LOCK_QUOTA, UNITS} from "./quota_totals.js";
import {TYPING_MS} from "./search.js";

/** @typedef {import("./phone_search.js").Match} Match */

const PAGE_MAX = 100; // phones in a response
const FIRST_ROWS = 50, MORE_ROWS = 250;
const PROGRESS_MS = 500; // interval between updates of a list that is still loading
const NOTHING_FOUND = {text: "", matches: [], more: false};
/** @param {Match} phone */
const mayCall = ({state}) => state === "ok" || state === "unknown";
/** @type {import("./phone_filter.js").Column[]} */
const COLUMNS = [
    {member: "phone", title: "Phone", compare: byText("phone")},
    {member: "label", title: "Label", compare: byText("label")},
    {member: "state", title: "State",
     compare: (a, b) => mayCall(a) - mayCall(b) || comparePhones(a.summary, b.summary)}];

const section = $("#phones-view"), select = $("select", section), input = $("input", section);
const moreButton = $(".more", section), callersButton = $("#search-callers"), order = new SortOrder(showFirstRows);
/** @type {{only: string, phones: Match[], isComplete: boolean}} `only` is "" if it has the keys of all quotas. */
let listed = {only: "rules", phones: [], isComplete: false};
/** @type {import("./phone_search.js").Found & {text: string}} The node's response to the latest search. */
let found = NOTHING_FOUND;
let requested = listed.only, wanted = FIRST_ROWS, includesCallers = false, timer = 0;

/** @param {import("./phone_filter.js").Column[]} columns */
function showTitles(columns) {
    const titles = $(".columns", section), state = JSON.stringify([columns.length, order.resolve(columns)]);

    section.classList.toggle("labelled", columns.length === COLUMNS.length);
    if (titles.dataset.state !== state) // A poll must not take the focus from a button.
        titles.replaceChildren(...columns.map(column => order.button(column, columns)));
    titles.dataset.state = state;
}

/** @param {string} text @param {number} count */
function summaryOf(text, count) {
    const phones = (count > wanted ? `The first ${wanted.toLocaleString()} of ` : "") + plural(count, "phone");

    return !listed.isComplete ? `Loading… ${plural(listed.phones.length, "phone")} so far.`
        : count > 0 ? phones
        : text ? `Nothing matches “${text}”.`
        : select.value === "locked" ? "No locked phones that you may see."
        : "No phones that you may see. A phone is listed after its first call through the outbound rules, or once " +
          "it has a label.";
}

function show() {
    const text = input.value.trim(), isMatch = phoneMatcher(text);
    const {matches, more, typed, offered} = found.text === text ? found : NOTHING_FOUND;
    const phones = text ? distinctPhones([...matches, ...listed.phones.filter(each => isMatch(each.phone, each.label))])
        : listed.only === select.value ? listed.phones : [];
    const hasLabels = [listed.phones, matches].some(all => all.some(each => each.label));
    const columns = COLUMNS.filter(({member}) => member !== "label" || hasLabels);
    const rows = distinctPhones([...typed && !order.member ? [typed] : [], ...order.sort(phones, columns)]);

    showTitles(columns);
    renderRows(section, [...rows.slice(0, wanted), ...offered && rows.length <= wanted ? [offered] : []], phoneRow);
    select.disabled = Boolean(text); // A search covers all phones and callers.
    moreButton.hidden = rows.length <= wanted;
    callersButton.hidden = !more || includesCallers;
    setText($(".summary", section), summaryOf(text, rows.length));
}

function showFirstRows() {
    wanted = FIRST_ROWS;
    show();
}

/** Returns true if the node has quotas whose keys need not be phones of the outbound rules. */
async function hasOtherCallers() {
    /** @type {{quotas: {name: string, keyed: boolean}[]}} */
    const {quotas} = await request("GET", "usage");

    return quotas.some(({name, keyed}) => keyed && !(name in UNITS) && name !== LOCK_QUOTA);
}

async function search() {
    const text = input.value.trim();

    clearTimeout(timer);
    if (!text)
        return;
    const result = await findPhones(text), more = result.more && await hasOtherCallers();
    if (text !== input.value.trim())
        return;
    found = {...result, more, text};
    show();
}

/** Returns the option `only` of the listing that the controls need. */
const neededListing = () => includesCallers ? "" : input.value.trim() ? "rules" : select.value;

/** Shows a new list as it arrives, and an update once it is complete. @param {AbortSignal} signal */
async function listPhones(signal) {
    const corrected = await verdictCorrector(signal);
    signal.throwIfAborted();
    const only = neededListing(), isUpdate = listed.isComplete && listed.only === only, phones = [];
    let dueMs = 0;
    const showProgress = () => {
        if (isUpdate || signal.aborted || phones.length === 0 || performance.now() < dueMs)
            return;
        listed = {only, phones: [...phones], isComplete: false};
        section.classList.remove("stale");
        show();
        dueMs = performance.now() + PROGRESS_MS;
    };

    requested = only;
    for await (const phone of list("phones", {only, limit: PAGE_MAX}, signal, showProgress))
        phones.push(corrected(phone));
    listed = {only, phones, isComplete: true};
    show();
}

/** @param {AbortSignal} signal */
export async function loadPhones(signal) {
    const {search: text} = urlOptions();

    $("#import-labels").hidden = !mayEditLabels();
    // The first page passes its search once. The field has it from then on.
    if (text) {
        input.value = text;
        history.replaceState(null, "", "#phones");
    }
    await Promise.all([listPhones(signal), search()]);
}

function restart() {
    includesCallers = includesCallers && input.value.trim() !== "";
    if (requested !== neededListing()) {
        listed = {...listed, isComplete: false};
        refresh();
    }
    showFirstRows();
    clearTimeout(timer);
    timer = setTimeout(() => search().catch(error => showError(section, error)), TYPING_MS);
}

select.onchange = input.oninput = restart;
input.form.onsubmit = (/** @type {Event} */ event) => {
    event.preventDefault();
    restart();
};
moreButton.onclick = () => {
    focusRow(section, wanted - 1);
    wanted += MORE_ROWS;
    show();
};
callersButton.onclick = () => {
    includesCallers = true;
    input.focus();
    restart();
};
$("#import-labels").onclick = () => openImporter(LABELS_LIST);
openOnEnter(input);
