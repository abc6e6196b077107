// Shows the plan of an import: its question, or its notes and findings.
import {sentence} from "./api.js";
import {$, element, formatTime, plural, setText, showError} from "./dom.js";
import {countDeletions} from "./import_plan.js";
import {countEntries, importsLabels, inListTerms} from "./import_terms.js";

/** @typedef {import("./import_plan.js").Plan} Plan */

const PREVIEW_LINES = 5, COUNTRIES_SHOWN = 8, SAMPLE_BYTES = 16; // on each side
/** @type {Record<string, string>} */
const ANSWERS = {"+": "They start with a country code: prepend +", "0": "They lack their 0: prepend 0",
                 none: "Prepend nothing", dmy: "Day first", mdy: "Month first", phone: "Keys are phone numbers",
                 "as-is": "Keep the keys as they are", true: "Keys are prefixes", "100%": "Replace the whole list"};

/** @param {string} name */
export const field = name => $(`#import-${name}`);

/** Replaces the options of tallyctl in a message with the labels of their fields. @param {string} text */
const withLabels = text => sentence(text
    .replace(/--keys (phone|as-is)/g, (_, kind) => `“${$(`[value="${kind}"]`, field("keys")).textContent}”`)
    .replace(/--([a-z-]+)/g, (option, name) =>
        field(name) ? `“${$("span", field(name).parentElement).textContent}”` : option));

/** @param {Plan} plan @param {string} number From 1, or "none". */
export function columnLabel(plan, number) {
    const column = plan.columns[Number(number) - 1];

    if (!column)
        return number === "none" ? "None" : `Column ${number}`;
    const {title, example} = column;
    return `${number}: ${title && example ? `${title} (${example})` : title || example}`;
}

/**
 * Returns a text of the file in this encoding: the cell with its first byte that is not ASCII, or else its start.
 * @param {Uint8Array} bytes @param {string} encoding
 */
function sampleIn(bytes, encoding) {
    const at = encoding.startsWith("utf-16") ? 0 : Math.max(0, bytes.findIndex(byte => byte > 127));
    /** @param {number} start @param {number} end */
    const cells = (start, end) => new TextDecoder(encoding).decode(bytes.subarray(start, end)).split(/[\r\n\t,;"]/);

    return (cells(Math.max(0, at - SAMPLE_BYTES), at).at(-1) + cells(at, at + 2 * SAMPLE_BYTES)[0]).trim();
}

/** @param {string} encoding @param {string | Uint8Array} source */
function encodingLabel(encoding, source) {
    const sample = typeof source === "string" ? "" : sampleIn(source, encoding);

    return $(`[value="${encoding}"]`, field("encoding")).textContent + (sample && `: “${sample}”`);
}

/** @param {Plan} plan @param {(option: string, value: string) => void} choose @param {string | Uint8Array} source */
function answerButtons(plan, choose, source) {
    const choices = plan.refusal ? plan.refusal.choices : [];
    const isMixed = choices.some(({option}) => option !== choices[0].option && option !== "extra-keys");
    /** @param {string} option @param {string} value */
    const label = (option, value) => option === "extra-keys" ? "All of them" : option.endsWith("-column")
        ? (isMixed ? inListTerms("The keys are in column ") : "") +
            value.split(",").map(number => columnLabel(plan, number)).join(" and ")
        : option === "encoding" ? encodingLabel(value, source) : inListTerms(ANSWERS[value] || value);

    return choices.map(({option, value}) =>
        element("button", {type: "button", onclick: () => choose(option, value)}, label(option, value)));
}

/** @param {import("./import_plan.js").Finding} finding */
function findingRow({outcome, count, text, advice, examples}) {
    const lines = examples.map(each => `line ${each.line}${each.text ? ` (${each.text})` : ""}`).join(", ");

    return element("p", {}, element("strong", {}, outcome === "stored" ? "Check " : "Skipping "),
                   `${plural(count, "line")} with ${inListTerms(text)}: `, element("bdi", {}, lines),
                   count > examples.length ? " and more. " : ". ", advice && withLabels(inListTerms(advice)));
}

/** @param {Plan} plan */
function remarks(plan) {
    const countries = [...plan.countries].sort((a, b) => b.keys - a.keys), more = countries.length - COUNTRIES_SHOWN;
    const shown = countries.slice(0, COUNTRIES_SHOWN).map(({code, keys}) => `+${code} (${keys.toLocaleString()})`);
    const titles = plan.columns.map(column => column.title).filter(Boolean);

    return [plan.why_kept ? withLabels(inListTerms(`no notes will be deleted, because ${plan.why_kept}`)) : "",
            plan.sheets.length > 1 ? `Only the sheet "${plan.sheets[plan.sheet - 1]}" is imported.` : "",
            titles.length > 0 ? `Read as column titles: ${titles.join(", ")}.` : "",
            shown.length > 0 && !importsLabels()
                ? `Keys by country code: ${shown.join(", ")}${more > 0 ? ` and ${more} more` : ""}.` : ""]
        .filter(Boolean).map(text => element("p", {}, text));
}

/** @param {Plan} plan @param {boolean} isCompared The plan is based on all stored notes. */
function summary(plan, isCompared) {
    const deletions = countDeletions(plan);
    const examples = plan.delete_before.concat(plan.delete_after).slice(0, 3)
        .map(key => key || inListTerms("the note without a key"));
    const counts = ["added", "changed", "unchanged"].map(kind => `${plan.counts[kind].toLocaleString()} ${kind}`);
    const uncompared = importsLabels() ? "These phones get new labels. " : "Notes with the same keys are overwritten. ";

    return (isCompared ? `${counts.join(", ")}. ` : uncompared) +
        (deletions === 0 ? "The rest of the list stays." : `${countEntries(deletions)} will be deleted: ` +
            `${examples.join(", ")}${deletions > examples.length ? " and more" : ""}.`);
}

/** A message about one line quotes that line's cells, which must stay as they are. @param {string} message */
const refusalText = message => message.startsWith("line ") ? message : inListTerms(message);

/** @param {Plan} plan */
function errorText({refusal, errors, counts}) {
    const more = counts.refused - errors.length;

    if (refusal)
        return withLabels(refusalText(refusal.message) + (refusal.choices.length > 1 ? ". Choose one" : ""));
    return errors.map(({line, text}) => withLabels(`line ${line}: ${text}`)).join("\n") +
        (more > 0 ? `\nAnd ${plural(more, "more invalid line")}.` : "");
}

/**
 * @param {Plan} plan @param {boolean} isCompared @param {(option: string, value: string) => void} choose
 * @param {string | Uint8Array} source The pasted text, or the file.
 */
export function showPlan(plan, isCompared, choose, source = "") {
    const deletions = countDeletions(plan), isEmpty = plan.notes.length + deletions === 0;
    const expires = plan.notes.some(note => note.ends_ms);

    showError($("#importer"), errorText(plan));
    field("answers").replaceChildren(...answerButtons(plan, choose, source));
    field("findings").replaceChildren(...plan.findings.map(findingRow), ...remarks(plan));
    field("preview").hidden = plan.notes.length === 0;
    $("th:last-child", field("preview")).hidden = !expires;
    $("tbody", field("preview")).replaceChildren(...plan.notes.slice(0, PREVIEW_LINES).map(note => {
        const cells = [`${note.line}`, note.key || "", note.value];
        if (expires)
            cells.push(note.ends_ms ? formatTime(note.ends_ms) : "");
        return element("tr", {}, ...cells.map(text => element("td", {}, element("bdi", {}, text))));
    }));
    setText(field("summary"), isEmpty ? "" : summary(plan, isCompared));
    field("submit").disabled = isEmpty;
    field("submit").classList.toggle("danger", deletions > 0);
    field("submit").textContent = isEmpty ? "Import"
        : `Import ${countEntries(plan.notes.length)}${deletions > 0 ? `, delete ${deletions.toLocaleString()}` : ""}`;
}
