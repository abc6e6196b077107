// Turns a pasted or uploaded list into notes. Where the list is ambiguous, the user has to choose.
// The node judges the keys, so there are no rules for phone numbers here.
// Source of the quoting rules: RFC 4180.
import {byteLength, nodeTimeMs} from "./api.js";
import {unescapeCell} from "./csv.js";
import {describeKeys} from "./keys.js";

/**
 * @typedef {{line: number, cells: string[], marked: string[], hashed: boolean}} Row `marked`: the cells with their
 *     leading apostrophes. `hashed`: it starts with # or //.
 * @typedef {{line: number, of?: string, key: string, value: string, endsMs?: number}} ListedNote `key` is as stored.
 * @typedef {import("./keys.js").KeyInfo} KeyInfo
 * @typedef {"encoding" | "separator" | "header" | "key" | "value" | "match" | "list"} Setting
 * @typedef {Partial<Record<Setting, string>> & {fallback?: string, textKeys?: boolean}} Choices
 * @typedef {object} ParsedList
 * @property {Partial<Record<Setting, {options: string[][], value: string}>>} settings Those that apply to this list.
 * @property {string} error Why the list cannot be read, or what to choose. If it is set, there are no notes.
 * @property {ListedNote[]} notes
 * @property {string[]} invalid A message for each line that is not among the notes.
 * @property {string[]} remarks What else is left out, and warnings.
 * @property {boolean} hasTextKeys
 * @property {string} fallback What an empty value stands for, unless the user has entered a default.
 */

const VALUE_BYTES = 255;
const ENCODINGS = [["windows-1252", "Western (Windows)"], ["windows-1250", "Central European"],
                   ["windows-1251", "Cyrillic"], ["macintosh", "Western (Mac)"], ["shift_jis", "Japanese"],
                   ["gb18030", "Chinese"]];
const SEPARATORS = [["\t", "Tab"], [";", "Semicolon"], [",", "Comma"], ["|", "Vertical bar"]];
const KEY_TITLE = /^(key|(phone|telephone)( ?number)?|number|caller ?id|(telefon|ruf)?nummer|telefon|n[uú]m[eé]ro)$/i;
const VALUE_TITLE = /^(value|wert|valeur|valor)$/i;
const NAME_TITLE = /name|company|firma|^(nom|nombre|nome|naam)$/i;
const EXPIRY_TITLE = /\b(until|till|ends|bis|expir\w+|ablauf\w*|caducidad|scadenza)\b/i;
const DESCRIPTION_TITLE = /^(description|reason|comments?|remarks?|name|beschreibung|grund|bemerkung|kommentar)$/i;
const PREFIX_TITLE = /pr[eéä]fi(x|jo|sso)|vorwahl/i;
const EXPORT_TITLES = ["note", "of", "value", "until"];
const SAMPLE_ROWS = 20, COLUMNS_MAX = 200;
const PHONE_KINDS = ["number", "prefix", "incomplete", "trunk_prefix"];
const NUMERIC_KINDS = [...PHONE_KINDS, "code", "fragment"];
/** @type {Record<string, string>} Why a key of each kind would match no caller. */
const DOUBTS = {
    fragment: "is only the start of a phone number. End a prefix with *",
    incomplete: "seems to lack its area code or leading 0",
    trunk_prefix: "has a 0 after its country code, and would match no caller. Remove the 0",
    joined: "is not a phone number, but seems to be two fields",
    text: "is not a phone number or a prefix such as 0900*. Write numbers with + and the country code",
    word: "is not a phone number or a prefix such as 0900*",
};
const SAVE_AS_CSV = "Save it as CSV, or copy the cells and paste them here.";
const USE_TALLYCTL = "Import it with: tallyctl notes --import FILE";

/** @type {[RegExp, string][]} */
const OTHER_FORMATS = [
    [/^(PK[^\w\s]{2}|ÐÏ.à)/, `a workbook, a document or an archive. ${SAVE_AS_CSV}`],
    [/^(%PDF|\{\\rtf)/, "a PDF or RTF document. Save it as plain text."],
    [/^SQLite format/, "a database. Export the list as CSV."],
    [/^\s*<(!doctype|html|\?xml|table)/i, `a web page or XML. ${SAVE_AS_CSV}`],
    [/^\s*BEGIN:VCARD/i, "a vCard file. Export the contacts as CSV."],
    [/^\s*(\{\s*"|\[\s*[{["\d])/, "JSON. Export the list as CSV."],
    [/^\/\S+\/.*\s: /m, `the output of Asterisk's “database show”. ${USE_TALLYCTL}`],
];

/** @param {string} text */
function checkFormat(text) {
    for (const [pattern, description] of OTHER_FORMATS)
        if (pattern.test(text.slice(0, 2000)))
            throw new Error(`This is ${description}`);
}

/** @param {Uint8Array} bytes @param {() => string} chooseEncoding */
function decode(bytes, chooseEncoding) {
    const start = String.fromCharCode(...bytes.subarray(0, 2000));
    const utf16 = start.startsWith("\xff\xfe") ? "utf-16le" : start.startsWith("\xfe\xff") ? "utf-16be" : "";

    checkFormat(start);
    if (!utf16 && bytes.includes(0))
        throw new Error("This file is not text, or is UTF-16 without a byte order mark. Save it as CSV in UTF-8.");
    try {
        return new TextDecoder(utf16 || "utf-8", {fatal: true}).decode(bytes);
    } catch (error) {
        if (utf16)
            throw new Error("This UTF-16 file is damaged or cut off. Save it again as CSV in UTF-8.");
        return new TextDecoder(chooseEncoding()).decode(bytes);
    }
}

/** Removes the apostrophe that makes a spreadsheet treat a cell as text, as in '030. @param {string} cell */
const unmark = cell => cell.replace(/^'(?=[=+@-]|(0|\d+[ .,:/-])[\d .,:/-]+$)/, "");

/**
 * Splits text into rows of cells, without trailing empty cells. Skips empty rows and "# comments".
 * @param {string} text Each line ends in \n. @param {string} separator "\n" for a single column.
 */
function splitRows(text, separator) {
    const cell = new RegExp(` *"([^"]*(?:""[^"]*)*)" *(?=[${separator}\n])|[^${separator}\n]*`, "y");
    const comment = /#( .*)?\n/y;
    /** @type {Row[]} */
    const rows = [];
    let comments = 0, error = "";

    for (let at = 0, line = 1; at < text.length; line++) {
        comment.lastIndex = at;
        if (comment.test(text)) {
            at = comment.lastIndex;
            comments++;
            continue;
        }
        /** @type {Row} */
        const row = {line, cells: [], marked: [], hashed: /^(#|\/\/)/.test(text.slice(at, at + 2))};
        do {
            cell.lastIndex = at;
            const [raw, quoted] = cell.exec(text) || [""];
            if (quoted !== undefined)
                line += quoted.split("\n").length - 1;
            else if (/^ *"/.test(raw))
                error = error || `Line ${line}: a quotation mark opens a cell, but none closes it at its end.`;
            // The form ="030" also makes a spreadsheet treat a cell as text.
            const marked = (quoted === undefined ? raw.trim() : quoted.replace(/""/g, '"')).replace(/^="(.*)"$/, "$1");
            row.marked.push(marked);
            row.cells.push(unmark(marked));
            at += raw.length + 1;
        } while (text[at - 1] !== "\n");
        while (row.cells[row.cells.length - 1] === "")
            row.cells.pop();
        if (row.cells.length > 0)
            rows.push(row);
    }
    return {rows, comments, error};
}

/** Returns the separator, "none", or "" if that is ambiguous. @param {string} text */
function detectSeparator(text) {
    const unquoted = text.replace(/^# .*$/gm, "").replace(/"[^"]*"|\b\d,\d+E\+\d+/g, "x"); // 4,9E+11 is one cell.
    const lines = unquoted.split("\n").filter(line => line.trim());
    const present = SEPARATORS.map(([each]) => each).filter(each => unquoted.includes(each));
    const likely = present.length === 1 ? present : present.filter(each => lines.every(line => line.includes(each)));

    return present.length === 0 ? "none" : likely.length === 1 ? likely[0] : "";
}

/**
 * @typedef {(setting: Setting, options: string[][], detected: string, question: string) => string} Choose
 * @typedef {object} Context
 * @property {Choices} choices
 * @property {Choose} choose
 * @property {ParsedList} result
 * @property {(texts: string[]) => Promise<(text: string) => KeyInfo>} describe
 */

/** Returns why the note cannot be stored, or "". @param {string} key @param {string} value */
function checkText(key, value) {
    if (byteLength(value) > VALUE_BYTES)
        return `the value is longer than ${VALUE_BYTES} bytes`;
    if (/[^ -~\x80-\uffff]/.test(key + value))
        return "a cell contains a line break, a tab or another control character";
    if ((key + value).includes("\ufffd"))
        return "a character was lost in a conversion between encodings";
    return value === "" ? "the value is empty. Enter a default value" : "";
}

/**
 * Has the node describe all keys, and those values that may be floating-point numbers. Returns that description, and
 * a function that says why the node objects to a note, or returns "".
 * @param {{of: string, value: string}[]} notes @param {Context} context
 */
async function describeNotes(notes, {describe}) {
    const mayBeFloat = (/** @type {string} */ value) => /^\d+[.,E]/i.test(value);
    const info = await describe([...notes.map(note => note.of), ...notes.map(note => note.value).filter(mayBeFloat)]);
    /** @param {string} of @param {string} value */
    const check = (of, value) => of !== "" && info(of).problem ? `${of.slice(0, 64)} ${info(of).problem}`
        : mayBeFloat(value) && info(value).kind === "float" ? `${value} ${info(value).problem}` : "";

    return {info, check};
}

/**
 * Decides which columns hold the keys and values, and removes a row of titles from `rows`.
 * @param {Row[]} rows @param {Context} context
 */
async function chooseColumns(rows, {choose, describe}) {
    const info = await describe(rows.slice(0, SAMPLE_ROWS + 1).flatMap(row => row.cells.slice(0, COLUMNS_MAX)));
    const first = rows[0].cells, hasNumber = first.some(cell => NUMERIC_KINDS.includes(info(cell).kind));
    const hasTitle = first.some(cell => KEY_TITLE.test(cell) || VALUE_TITLE.test(cell));
    const header = choose("header", [["titles", "Column titles"], ["note", "A note"]],
                          hasNumber === hasTitle ? "" : hasTitle ? "titles" : "note",
                          `Is the first line, “${first.join(", ").slice(0, 80)}”, column titles or a note?`);
    const titles = header === "titles" ? rows.splice(0, 1)[0].cells : [];
    const width = titles.length || rows.reduce((most, row) => Math.max(most, row.cells.length), 0);
    /** @param {number} column @param {string[]} kinds */
    const isMostly = (column, kinds) => {
        const cells = rows.slice(0, SAMPLE_ROWS).map(row => row.cells[column]).filter(Boolean);
        return cells.length > 0 && 2 * cells.filter(cell => kinds.includes(info(cell).kind)).length >= cells.length;
    };

    if (rows.length === 0)
        throw new Error("The list has column titles, but no notes.");
    if (width === 1)
        return {key: 0, value: -1, width, titles, isMostly};
    const columns = [...Array(Math.min(width, COLUMNS_MAX)).keys()];
    const options = columns.map(i => [String(i), `${i + 1}: ${(titles[i] || rows[0].cells[i] || "").slice(0, 30)}`]);
    const only = (/** @type {number[]} */ found) => found.length === 1 ? String(found[0]) : "";
    const phones = columns.filter(i => isMostly(i, PHONE_KINDS));
    // A column that is titled "Number" may count the rows.
    const titled = columns.filter(i => KEY_TITLE.test(titles[i] || "") &&
                                       (/^key$/i.test(titles[i]) || phones.length === 0 || phones.includes(i)));
    // In "extension,number", either column may have the keys. In a phone book, the names do not.
    const isPhoneBook = NAME_TITLE.test(titles[0] || "") && rows.some(({cells}) => /^\D*$|\s/.test(cells[0]));
    const likely = only(titles.length > 0 ? titled : phones);
    const collapses = 2 * new Set(rows.map(({cells}) => cells[Number(likely)])).size < rows.length;
    const key = Number(choose("key", options, !collapses && (likely === "0" || isPhoneBook) ? likely : "",
                              "Which column has the keys?"));
    const expiry = titles.find((title, i) => i !== key && EXPIRY_TITLE.test(title));
    const caveat = expiry ? `The times in “${expiry}” will not make notes expire, unless you use tallyctl. ` : "";
    const others = columns.filter(i => i !== key), valueTitled = others.filter(i => VALUE_TITLE.test(titles[i] || ""));
    const value = Number(choose("value", [...options.filter((_, i) => i !== key), ["-1", "None: use the default"]],
                                expiry ? "" : only(valueTitled) || only(others),
                                `${caveat}Which column has the values?`));
    return {key, value, width, titles, isMostly};
}

/** @param {Row[]} rows @param {Context} context */
async function readList(rows, context) {
    const {choices, choose, result} = context;
    const {key, value: column, width, titles, isMostly} = await chooseColumns(rows, context);
    const mayBePrefixes = (isMostly(key, ["fragment"]) && !isMostly(key, ["number"])) ||
                          (PREFIX_TITLE.test(titles[key] || "") && !isMostly(key, ["prefix"]));
    const match = mayBePrefixes && choose("match", [["prefix", "Prefixes"], ["exact", "Whole keys"]], "",
                                          "Are the keys prefixes of numbers, or whole keys?");
    // An empty description stands for 1, but an empty forwarding target is an error.
    const isDescription = DESCRIPTION_TITLE.test(titles[column] || "") ||
        (titles.length === 0 && isMostly(key, PHONE_KINDS) && isMostly(column, ["word"]));

    result.fallback = column < 0 || isDescription ? "1" : "";
    const notes = rows.map(({line, cells, hashed}) => ({
        line, cells, mayBeComment: hashed && key > 0 && cells[0].includes(" "),
        of: match === "prefix" ? (cells[key] || "").replace(/[^*]$/, "$&*") : cells[key] || "",
        value: cells[column] || choices.fallback || result.fallback}));
    const {info, check} = await describeNotes(notes, context);

    for (const {line, cells, mayBeComment, of, value} of notes) {
        const doubt = match === "exact" && info(of).kind === "fragment" ? "" : DOUBTS[info(of).kind];
        const problem = cells.length > width ? "there are more cells than column titles"
            : mayBeComment ? "it may be a comment. To import it, put its first cell in quotes"
            : of === "" ? "the key is empty"
            : checkText(of, value) || check(of, value) || (doubt && !choices.textKeys ? `“${of}” ${doubt}` : "");

        result.hasTextKeys = result.hasTextKeys || Boolean(doubt);
        if (problem)
            result.invalid.push(`Line ${line}: ${problem}.`);
        else
            result.notes.push({line, of: info(of).of, key: info(of).key, value});
    }
    if (width > (column < 0 ? 1 : 2))
        result.remarks.push(`Columns left out: ${width - (column < 0 ? 1 : 2)}.`);
}

/** Returns why an export's expiry time cannot be used, or "". @param {string} until */
function checkExpiry(until) {
    if (!/^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:?\d\d)$/.test(until) || isNaN(Date.parse(until)))
        return `the expiry time ${until} is not in the format of --format csv. ${USE_TALLYCTL}`;
    return Date.parse(until) <= nodeTimeMs() ? "it has already expired" : "";
}

/** Reads an export of the console or of "tallyctl notes". @param {Row[]} rows @param {Context} context */
async function readExport([header, ...rows], context) {
    const columns = EXPORT_TITLES.map(title => header.cells.findIndex(cell => cell.toLowerCase() === title));
    const all = rows.map(row => {
        const texts = columns.map(column => unescapeCell(row.marked[column] || ""));
        const [name, of, value, until] = texts.map((text, i) => text === undefined ? row.cells[columns[i]] : text);
        return {...row, name, of, value, until, isBinary: texts.includes(undefined)};
    });
    const names = [...new Set(all.map(note => note.name))].filter(Boolean);

    if (names.length === 0)
        throw new Error("The export has no notes.");
    const chosen = context.choose("list", names.map(name => [name, name]), names.length === 1 ? names[0] : "",
                                  "Which list of this export do you want to import?");
    const notes = all.filter(note => note.name === chosen || note.name === "");
    const {info, check} = await describeNotes(notes, context);

    for (const {line, cells, isBinary, name, of, value, until} of notes) {
        // The API normalizes keys, so only tallyctl can restore one that was stored with another country setting.
        const problem = name === "" || cells.length > header.cells.length ? "the cells do not match the column titles"
            : checkText(of, value) || check(of, value) || (until && checkExpiry(until)) ||
              (isBinary || (of !== "" && info(of).key !== of) ? `the console would alter it. ${USE_TALLYCTL}` : "");

        if (problem)
            context.result.invalid.push(`Line ${line}: ${problem}.`);
        else
            context.result.notes.push({line, of: of || undefined, key: of, value, endsMs: Date.parse(until) || 0});
    }
}

/** Keeps only the last line of each key. @param {ParsedList} result */
function dropRepeats(result) {
    const last = new Map(result.notes.map(note => [note.key, note]));
    const lost = result.notes.find(note => note.value !== (last.get(note.key) || note).value);

    if (last.size < result.notes.length)
        result.remarks.push(`Lines left out because their key is repeated later: ${result.notes.length - last.size}.`);
    if (lost)
        result.remarks.push(`The key on line ${lost.line} is repeated with another value, and the last line wins.`);
    result.notes = result.notes.filter(note => last.get(note.key) === note);
}

/** @param {string} text @param {Context} context */
async function readNotes(text, context) {
    checkFormat(text);
    const declared = /^"?sep=([\t;,|])"?\n/.exec(text);
    const body = text.slice(declared ? declared[0].length - 1 : 0)
        .replace(/^([+(]*\d[\d ()./*-]*) #.*/gm, "$1"); // Removes the comment from "0305550101 # lottery".
    const detected = declared ? declared[1] : detectSeparator(body);
    const separator = detected === "none" ? detected : context.choose(
        "separator", [...SEPARATORS, ["none", "None: one column"]], detected, "Which character separates the columns?");
    const {rows, comments, error} = splitRows(body, separator === "none" ? "\n" : separator);

    if (error || rows.length === 0)
        throw new Error(error || "The list is empty.");
    const titles = rows[0].cells.map(cell => cell.toLowerCase());
    await (EXPORT_TITLES.slice(0, 3).every(title => titles.includes(title)) ? readExport : readList)(rows, context);
    dropRepeats(context.result);
    if (comments > 0)
        context.result.remarks.push(`Comment lines left out: ${comments}.`);
}

/**
 * @param {string | Uint8Array} source Pasted text, or a file's content. @param {Choices} choices
 * @param {AbortSignal} [signal]
 */
export async function parseList(source, choices, signal) {
    /** @type {ParsedList} */
    const result = {settings: {}, error: "", notes: [], invalid: [], remarks: [], hasTextKeys: false, fallback: ""};
    /** @type {Choose} */
    const choose = (setting, options, detected, question) => {
        const [value] = options.find(([each]) => each === choices[setting]) || [detected];
        result.settings[setting] = {options, value};
        if (value === "")
            throw new Error(`${question} Choose above.`);
        return value;
    };

    try {
        const text = typeof source === "string" ? source : decode(source, () => choose(
            "encoding", ENCODINGS, "", "This file is not UTF-8. In which encoding was it saved?"));
        await readNotes(`${text.replace(/^\ufeff/, "").replace(/\r\n?/g, "\n")}\n`,
                        {choices, choose, result, describe: texts => describeKeys(texts, signal)});
    } catch (error) {
        if (!(error instanceof Error) || error.name !== "Error")
            throw error;
        return {...result, error: error.message};
    }
    return result;
}
