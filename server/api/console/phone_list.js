// The list of the phones that the outbound rules know, each with the node's verdict.
import {list} from "./api.js";
import {$, plural, renderRows, setText} from "./dom.js";
import {findPhones, openOnEnter, phoneRow, sortPhones} from "./phone_search.js";
import {SearchForm} from "./search.js";

const PAGE_MAX = 100;

const section = $("#phones-view"), form = new SearchForm(section);

/** @param {AbortSignal} signal */
async function listPhones(signal) {
    const {wanted, select: {value: only}} = form, matches = [];

    for await (const phone of list("phones", {only, limit: Math.min(wanted + 1, PAGE_MAX)}, signal)) {
        if (matches.length === wanted)
            return {matches, more: true, hint: `The first ${plural(wanted, "phone")}. Others may belong between them.`};
        matches.push(phone);
    }
    return {matches, hint: matches.length > 0 ? plural(matches.length, "phone")
        : only === "locked" ? "No locked phones that you may see."
        : "No phones that you may see. A phone is listed after its first call through the outbound rules."};
}

/** @param {AbortSignal} signal */
export async function loadPhones(signal) {
    const {input, select, more: moreButton} = form, text = input.value.trim();
    const {matches, hint, more} = await (text ? findPhones(text) : listPhones(signal));

    signal.throwIfAborted();
    renderRows(section, text ? matches : sortPhones(matches), phoneRow);
    select.disabled = Boolean(text); // A search covers all phones and callers.
    moreButton.hidden = !more;
    setText($(".summary", section), hint);
}

openOnEnter(form.input);
