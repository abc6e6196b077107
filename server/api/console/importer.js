// The dialog that imports a list. The node parses the list again whenever the user changes a choice.
import {request} from "./api.js";
import {$, EXPIRIES, element, notify, openDialog, setOptions, setText, showError} from "./dom.js";
import {EMPTY_PLAN, applyPlan, fetchPlan, readStored} from "./import_plan.js";
import {columnLabel, field, showPlan} from "./import_preview.js";
import {showTerms} from "./import_terms.js";
import {ImportJournal, saveImportProgress} from "./import_undo.js";
import {caseWarning, newListWarning} from "./note_checks.js";

const FILE_MIB = 32;
const TYPING_MS = 200; // pause after which a change is previewed
const COLUMN_OPTIONS = ["key-column", "extra-keys", "value-column", "expiry-column"];
const FILE_OPTIONS = ["sheet", "from", "encoding", "date-order", "prepend", "keys"];
const TEXT_OPTIONS = [...FILE_OPTIONS, "default-value", "max-delete"], FLAGS = ["prefixes", "replace", "utc"];

const dialog = $("#importer");
const listName = () => field("name").value.trim();

/** @type {string | Uint8Array} */
let source = "";
/** @type {Record<string, string>} The values of COLUMN_OPTIONS, such as "2,3". */
let columns = {};
let plan = EMPTY_PLAN;
/** @type {import("./import_undo.js").Preview} What `plan` is based on. */
let basis;
let previewing = new AbortController();
let lastPreview = Promise.resolve();

function readChoices() {
    /** @type {import("./api.js").Query} */
    const choices = {...columns};

    for (const name of TEXT_OPTIONS)
        choices[name] = field(name).parentElement.hidden ? "" : field(name).value.trim();
    for (const name of FLAGS)
        choices[name] = field(name).checked && !field(name).parentElement.hidden;
    return choices;
}

/** @param {string} option @param {string} value */
function choose(option, value) {
    if (COLUMN_OPTIONS.includes(option))
        columns[option] = value;
    else if (FLAGS.includes(option))
        field(option).checked = true;
    else
        field(option).value = value;
    if (option === "sheet")
        columns = {};
    preview();
}

/** Shows one menu for each chosen column, and another that adds a column. @param {string} option */
function showColumnMenus(option) {
    const group = field(option), chosen = columns[option] ? columns[option].split(",") : [];
    const numbers = plan.columns.map((_, i) => `${i + 1}`), [role] = option.split("-");
    const detected = numbers.filter((_, i) => chosen.length === 0 && (plan.columns[i].use || "").includes(role));
    const automatic = role === "extra" ? "None"
        : detected.length > 0 ? `${columnLabel(plan, detected[0])} (automatic)` : "Automatic";
    const count = role === "expiry" || chosen[0] === "none" ? 1 : chosen.length + 1;
    const onchange = () => choose(option, group.firstChild.value === "none" ? "none"
        : [...group.children].map(menu => menu.value).filter(Boolean).join(","));

    group.parentElement.hidden = numbers.length === 0 && chosen.length === 0;
    while (group.children.length > count)
        group.lastChild.remove();
    while (group.children.length < count)
        group.append(element("select", {onchange}));
    [...group.children].forEach((menu, i) => {
        const values = [...numbers, ...i === 0 && (role === "value" || role === "expiry") ? ["none"] : []];
        menu.ariaLabel = $("span", group.parentElement).textContent;
        setOptions(menu, [["", i === 0 ? automatic : "No further column"],
                          ...values.map(value => [value, columnLabel(plan, value)])], chosen[i] || "");
    });
}

/** @param {string} option @param {string[][]} items */
function showMenu(option, items) {
    field(option).parentElement.hidden = items.length === 0;
    setOptions(field(option), [["", "Automatic"], ...items], field(option).value);
}

/** @param {import("./import_plan.js").Plan} next @param {boolean} isComplete All stored notes were compared. */
function show(next, isComplete = false) {
    plan = next;
    COLUMN_OPTIONS.forEach(showColumnMenus);
    showMenu("sheet", plan.sheets.map((name, i) => [`${i + 1}`, name]));
    showMenu("from", plan.lists.map(name => [name, name]));
    showPlan(plan, isComplete && !field("expiry").value, choose, source);
    // A refusal without buttons may be resolved in the fields. The question about encodings offers only a few.
    const choices = plan.refusal ? plan.refusal.choices : [];
    if (plan.sheets.length > 1 || choices.some(({option}) => option === "encoding") ||
        (plan.refusal && choices.length === 0 && plan.columns.length + plan.lists.length > 0))
        field("options").open = true;
}

/** @param {AbortSignal} signal */
async function loadPlan(signal) {
    signal.throwIfAborted();
    const name = listName(), choices = readChoices();
    const {time_ms: timeMs} = await request("POST", "keys", {}, {keys: []}, {signal});
    const stored = await readStored(name, field("replace").checked, signal);
    let next = await fetchPlan(name, source, stored, choices, signal);

    // An export of a single list may be imported under another name.
    if (!choices.from && next.lists.length === 1 && next.lists[0] !== name)
        next = await fetchPlan(name, source, stored, {...choices, from: next.lists[0]}, signal);
    else if (next.refusal && next.lists.length > 1 && !next.lists.includes(choices.from || name))
        next.refusal = {message: "the file has several lists: choose one with --from", choices: []};
    signal.throwIfAborted();
    basis = {timeMs, stored};
    show(next, stored.complete);
    setText($(".question", dialog),
            stored.complete && stored.lines.length === 0 ? newListWarning(name) : caseWarning(name));
}

/** Requests are sent one at a time, because the node accepts only a few at once. */
function preview() {
    previewing.abort();
    previewing = new AbortController();
    const {signal} = previewing;

    showTerms();
    field("max-delete").parentElement.hidden = !field("replace").checked;
    field("submit").disabled = true;
    setText($(".question", dialog), "");
    if (source === "" || listName() === "") {
        show(EMPTY_PLAN);
        setText(field("summary"), source === "" ? "" : "Enter the name of the list to see a preview.");
        return;
    }
    setText(field("summary"), "Checking the list…");
    setTimeout(() => {
        lastPreview = lastPreview.then(() => loadPlan(signal)).catch(error => {
            if (signal.aborted)
                return;
            showPlan(EMPTY_PLAN, false, choose);
            showError(dialog, error);
        });
    }, TYPING_MS);
}

/** @param {string | Uint8Array} content */
function setSource(content) {
    source = content;
    preview();
}

/** Choices that were made for one file do not carry over to the next. */
function clearSource() {
    columns = {};
    for (const name of FILE_OPTIONS)
        field(name).value = "";
    setSource("");
}

async function readFile() {
    const [file] = field("file").files;

    field("text").value = "";
    if (source !== "")
        clearSource();
    if (!file)
        return;
    if (file.size > FILE_MIB * 2 ** 20)
        return showError(dialog, `${file.name} is larger than ${FILE_MIB} MiB. Use tallyctl notes --import.`);
    const content = await file.arrayBuffer().catch(() => null);
    if (file !== field("file").files[0])
        return;
    if (!content)
        return showError(dialog, `The browser cannot read ${file.name}. Choose it again.`);
    setSource(new Uint8Array(content));
}

/** @param {boolean} disabled */
function setDisabled(disabled) {
    for (const fieldset of dialog.querySelectorAll("fieldset"))
        fieldset.disabled = disabled;
}

/** @param {ImportJournal} journal */
function submit(journal) {
    setDisabled(true);
    field("summary").scrollIntoView({block: "nearest"});
    return applyPlan(listName(), {...plan, preview: basis}, field("expiry").value || undefined, journal, progress => {
        setText(field("summary"), progress);
        return dialog.open;
    }).finally(() => {
        setDisabled(false);
        setText(field("summary"), "");
    });
}

/** @param {string} name The list that is offered as the target. */
export function openImporter(name) {
    if ($("fieldset", dialog).disabled)
        return; // A cancelled import is still waiting for its last batch.
    $("form", dialog).reset();
    field("name").value = name;
    field("options").open = false;
    setOptions(field("expiry"), EXPIRIES, "");
    clearSource();
    const journal = new ImportJournal();
    /** @type {Promise<string>} The error of the latest attempt, or "". */
    let failure = Promise.resolve("");

    openDialog(dialog, () => {
        const attempt = submit(journal);

        failure = attempt.then(() => "", error => error.message);
        return attempt;
    });
    // An import that stopped partway can be undone too. The timer lets the dialog report its error first.
    dialog.addEventListener("close", () => failure.then(message => setTimeout(() => {
        saveImportProgress("");
        if (message && journal.hasChanges()) {
            notify(message);
            journal.offerUndo();
        }
    })), {once: true});
}

field("text").oninput = () => {
    field("file").value = "";
    if (typeof source !== "string")
        clearSource();
    setSource(field("text").value);
};
field("file").onchange = readFile;
for (const name of ["name", "expiry", ...TEXT_OPTIONS, ...FLAGS])
    field(name)[field(name).type === "text" ? "oninput" : "onchange"] = preview;
field("sheet").onchange = () => choose("sheet", field("sheet").value);
