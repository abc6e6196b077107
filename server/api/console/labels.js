// The labels of phones, such as "Room 201". They are the entries of an ordinary list, whose keys are the phones.
import {may, pacedListing, problemType, refusalText, request} from "./api.js";
import {$, element, notifyWritten, openDialog, questionsOf, setText} from "./dom.js";
import {isConflict, putNote} from "./note_writes.js";

export const LABELS_LIST = "phone-labels";
const PAGE_MS = 10000; // A view that polls reads the labels again after this long for each page of them.

const dialog = $("#label"), field = $("#label-text"), earlierBox = $("#label-earlier");
const sinceField = $("#label-since");
const createListing = () => pacedListing("notes", {name: LABELS_LIST}, PAGE_MS);
let listLabels = createListing();

/**
 * Returns the labels by phone.
 * @param {AbortSignal} signal @param {boolean} isPoll Recent labels will do. @returns {Promise<Map<string, string>>}
 */
export async function readLabels(signal, isPoll = false) {
    if (!isPoll)
        listLabels = createListing();
    const notes = may("read", LABELS_LIST) ? await listLabels(signal) : [];

    return new Map(notes.filter(note => note.of).map(note => [note.of, note.value]));
}

/**
 * @template {{of?: string}} T
 * @param {T[]} items @param {Map<string, string>} labels @returns {(T & {label?: string})[]}
 */
export const withLabels = (items, labels) => items.map(item => ({...item, label: labels.get(item.of)}));

/** Returns a label to put beside its phone, or "". @param {string} [label] */
export const labelElement = label => label ? element("bdi", {className: "label"}, label) : "";

/** A token that may not see a label is not offered to replace it. */
export const mayEditLabels = () => may("read", LABELS_LIST) && may("write", LABELS_LIST);

/** @param {string} phone @param {Record<string, unknown>} correction LabelCorrection in openapi.json. */
const correctLabel = (phone, correction) => request("POST", "phone/label/correct", {phone}, correction);

/** Returns a button that corrects the name of a row's user, or "". @param {import("./bill_minutes.js").Row} row */
export function renameButton({of, label = "", last_call_ms: at, several_users: hasSeveralUsers}) {
    const title = `${label ? `Correct the name ${label}` : "Name the user"} of ${of}`;
    const open = () => {
        setText($("#user h2"), title);
        $("#user-label").value = label;
        openDialog($("#user"), async () => notifyWritten(
            `Corrected the name of this user of ${of}.`, await correctLabel(of, {label: $("#user-label").value, at})));
        $("#user-label").select();
    };

    return !of || !at || hasSeveralUsers || !mayEditLabels() ? ""
        : element("button", {type: "button", className: "rename screen-only", title, ariaLabel: title, onclick: open});
}

/** @param {import("./phone.js").Phone} phone */
export function openLabel({phone, label = "", former_label: lastLabel = "", has_called: hasCalled}) {
    /** @type {import("./note_writes.js").Expected} */
    let expected = label ? {value: label, hasAnyExpiry: true} : null;
    /** Returns the label that the earlier calls keep unless the user corrects it, or "". */
    const formerLabel = () => !field.value.trim() || !hasCalled || sinceField.value ? ""
        : field.value.trim() === label ? lastLabel : label;
    /** @param {any} error */
    const offerOverwrite = error => {
        if (isConflict(error)) {
            expected = error.problem.stored;
            error.message += " Save again to store your label anyway.";
        }
        throw error;
    };
    const ask = questionsOf(dialog, "Save");
    /** @param {boolean} force */
    const backdate = async force => notifyWritten(
        `Saved the label of ${phone}, also for its calls since then.`,
        await correctLabel(phone, {label: field.value.trim(), since: sinceField.value, force}));

    setText($("h2", dialog), `Label of ${phone}`);
    field.value = label;
    earlierBox.checked = false;
    $("#label-first").hidden = Boolean(label) || !hasCalled;
    sinceField.value = "";
    field.oninput = sinceField.oninput = () => {
        earlierBox.parentElement.hidden = !formerLabel();
        setText($("#label-former"), formerLabel());
    };
    field.oninput(null);
    openDialog(dialog, async () => {
        const value = field.value.trim(), wrong = earlierBox.checked && formerLabel();

        if (sinceField.value)
            return backdate(false).catch(error => {
                if (problemType(error) !== "too_old")
                    throw error;
                return ask(refusalText(error)) ? backdate(true) : false;
            });
        if (value === "" && !expected)
            return notifyWritten("", {status: "FINAL", found: false}, `${phone} has no label.`);
        const result = await putNote({name: LABELS_LIST, of: phone, value}, expected).then(saved => {
            expected = value ? {value} : null; // If the correction fails, its retry finds this label.
            return saved;
        }, offerOverwrite);

        if (value === "")
            return notifyWritten(`Removed the label of ${phone}.`, result, `${phone} has no label.`);
        if (!wrong)
            return notifyWritten(`Saved the label of ${phone}.`, result);
        notifyWritten(`Saved the label of ${phone}, also for its earlier calls.`,
                      await correctLabel(phone, {former_label: wrong}));
    });
    field.select();
}
