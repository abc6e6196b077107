// The dialog that previews a list and stores its notes in batches.
import {batches, nodeTimeMs, request, sentence, writePath} from "./api.js";
import {$, EXPIRIES, element, notifyWritten, openDialog, plural, setOptions, setText, showError} from "./dom.js";
import {clearKeyCache} from "./keys.js";
import {parseList} from "./list_parser.js";

/** @typedef {import("./list_parser.js").ListedNote} ListedNote */

const FILE_MIB = 32;
const PREVIEW_LINES = 5;
/** @type {import("./list_parser.js").Setting[]} Each setting depends on those before it. */
const SETTINGS = ["encoding", "separator", "list", "header", "key", "value", "match"];

const dialog = $("#importer");
/** @param {string} name */
const field = name => $(`#import-${name}`);

/** @type {string | Uint8Array} */
let source = "";
/** @type {import("./list_parser.js").Choices} */
let choices = {};
/** @type {ListedNote[]} */
let notes = [];
let previewing = new AbortController();

async function preview() {
    previewing.abort();
    previewing = new AbortController();
    field("submit").disabled = true;
    setText(field("summary"), source === "" ? "" : "Checking the list…");
    const {signal} = previewing;
    const list = await parseList(source, {...choices, fallback: field("fallback").value,
                                          textKeys: field("text-keys").checked}, signal);
    if (!signal.aborted)
        showPreview(list);
}

/** @param {import("./list_parser.js").ParsedList} list */
function showPreview(list) {
    const skips = field("skip").checked, hiddenErrors = list.invalid.length - PREVIEW_LINES;

    notes = list.notes;
    for (const name of SETTINGS) {
        const setting = list.settings[name];
        field(name).parentElement.hidden = !setting;
        if (setting)
            setOptions(field(name), [["", "Choose…"], ...setting.options], setting.value);
    }
    field("fallback").parentElement.hidden = list.error !== "" || Boolean(list.settings.list);
    field("fallback").placeholder = list.fallback || "None";
    field("text-keys").parentElement.hidden = !list.hasTextKeys;
    field("skip").parentElement.hidden = list.invalid.length === 0;
    showError(dialog, source === "" ? "" : list.error || list.invalid.slice(0, PREVIEW_LINES).join("\n") +
        (hiddenErrors > 0 ? `\nAnd ${plural(hiddenErrors, "more invalid line")}.` : ""));
    field("preview").hidden = notes.length === 0;
    $("tbody", dialog).replaceChildren(...notes.slice(0, PREVIEW_LINES).map(note => element(
        "tr", {}, ...[`${note.line}`, note.key, note.value].map(text => element("td", {}, element("bdi", {}, text))))));
    setText(field("summary"), notes.length === 0 ? "" : [
        ...list.remarks, "Notes with the same keys are overwritten. The rest of the list stays."].join(" "));
    field("submit").disabled = notes.length === 0 || (list.invalid.length > 0 && !skips);
    field("submit").textContent = notes.length > 0 ? `Import ${plural(notes.length, "note")}` : "Import";
}

/** Choices that were made for one list do not carry over to the next. @param {string | Uint8Array} content */
function setSource(content) {
    source = content;
    choices = {};
    field("skip").checked = field("text-keys").checked = false;
    preview();
}

async function readFile() {
    const [file] = field("file").files;

    field("text").value = "";
    setSource("");
    if (!file)
        return;
    if (file.size > FILE_MIB * 2 ** 20)
        return showError(dialog, `${file.name} is larger than ${FILE_MIB} MiB. Import it with tallyctl notes --import.`);
    const content = await file.arrayBuffer().catch(() => null);
    if (file !== field("file").files[0])
        return;
    if (content)
        setSource(new Uint8Array(content));
    else
        showError(dialog, `The browser cannot read ${file.name}. Choose it again.`);
}

/** Stores the notes. Stops at the first batch that fails, or when the dialog is closed. */
async function store() {
    const name = field("name").value.trim(), path = writePath("notes", name), total = notes.length;
    const duration = field("expiry").value || undefined;
    let written = 0, status = "FINAL";
    const progress = () => `Stored ${written.toLocaleString()} of ${plural(total, "note")}`;
    /** @param {string} cause */
    const stopped = cause => new Error(`${cause} ${progress()}. It is safe to import the list again.`);

    for (const batch of batches(notes)) {
        if (!dialog.open)
            throw stopped("The import was cancelled.");
        setText(field("summary"), `${progress()}…`);
        const body = {notes: batch.map(({of, value, endsMs}) => ({
            of, value, for: endsMs ? `${Math.max(1, Math.round((endsMs - nodeTimeMs()) / 1000))}s` : duration}))};
        await request("POST", path, {}, body).then(result => {
            status = result.status === "FINAL" ? status : result.status;
            written += result.written;
        }, (/** @type {import("./api.js").ApiError} */ error) => {
            /** @type {{error?: string}[]} */
            const results = error.problem.results || [];
            const failed = results.findIndex(result => result.error);
            written += error.problem.written || 0;
            throw stopped(failed < 0 ? error.message
                : `Line ${batch[failed].line}: ${sentence(results[failed].error || "")}`);
        });
    }
    notifyWritten(`Imported ${plural(written, "note")} into ${name}.`, {status});
}

/** @param {string} name The list that is offered as the target. */
export function openImporter(name) {
    if ($("fieldset", dialog).disabled)
        return; // A cancelled import is still waiting for its last batch.
    $("form", dialog).reset();
    clearKeyCache();
    field("name").value = name;
    setOptions(field("expiry"), EXPIRIES, "");
    setSource("");
    openDialog(dialog, () => {
        $("fieldset", dialog).disabled = true;
        field("summary").scrollIntoView({block: "nearest"});
        return store().finally(() => {
            $("fieldset", dialog).disabled = false;
            setText(field("summary"), "");
        });
    });
}

field("text").oninput = () => {
    field("file").value = "";
    setSource(field("text").value);
};
field("file").onchange = readFile;
field("fallback").oninput = field("text-keys").onchange = field("skip").onchange = preview;
SETTINGS.forEach((name, index) => {
    field(name).onchange = () => {
        SETTINGS.slice(index).forEach(later => delete choices[later]);
        choices[name] = field(name).value;
        preview();
    };
});
