// The labels of phones, such as "Room 201". They are the entries of an ordinary list, whose keys are the phones.
import {ApiError, listAll, may, putNote, request, writePath} from "./api.js";
import {$, notifyWritten, openDialog, setText} from "./dom.js";

export const LABELS_LIST = "phone-labels";

const dialog = $("#label"), field = $("#label-text");

/** Returns the labels by phone. @param {AbortSignal} signal @returns {Promise<Map<string, string>>} */
export async function readLabels(signal) {
    const notes = may("read", LABELS_LIST) ? await listAll("notes", {name: LABELS_LIST}, signal) : [];

    return new Map(notes.filter(note => note.of).map(note => [note.of, note.value]));
}

/** A token that may not see a label is not offered to replace it. */
export const mayEditLabels = () => may("read", LABELS_LIST) && may("write", LABELS_LIST);

/** @param {string} phone */
async function removeLabel(phone) {
    const result = await request("DELETE", writePath("notes", LABELS_LIST), {of: phone});

    notifyWritten(`Removed the label of ${phone}.`, result, `${phone} has no label.`);
}

/** @param {{phone: string, label?: string}} phone */
export function openLabel({phone, label = ""}) {
    /** @type {string | undefined} */
    let expected = label;
    /** @param {Error} error */
    const offerOverwrite = error => {
        if (error instanceof ApiError && "stored" in error.problem) {
            expected = undefined;
            error.message += " Save again to store your label anyway.";
        }
        throw error;
    };

    setText($("h2", dialog), `Label of ${phone}`);
    field.value = label;
    openDialog(dialog, async () => {
        const value = field.value.trim();

        if (value === "")
            return removeLabel(phone);
        notifyWritten(`Saved the label of ${phone}.`,
                      await putNote({name: LABELS_LIST, of: phone, value}, expected).catch(offerOverwrite));
    });
    field.select();
}
