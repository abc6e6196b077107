// CSV downloads. Cells are escaped as in tallyctl's exports (replica/output/csv_escape.h), so that a spreadsheet
// evaluates none of them as a formula, and an import restores them.
import {element} from "./dom.js";

const FORMULA = /^[=+\-@\uff1d\uff0b\uff0d\uff20]/, NUMBER = /^[+-]?\d+(\.\d*)?$/;
const INVISIBLE = /^[\s\x85\xad\u200b\u200e\u200f\u202a-\u202e\u2060\u2066-\u2069]+/;
const REVOKE_MS = 60000; // The browser reads a download's URL after the click has returned.

/** @param {number} code */
const isControl = code => code < 0x20 || code === 0x7f;
/** @param {number} byte */
const escapeByte = byte => `\\x${byte.toString(16).padStart(2, "0")}`;
/** @param {string} cell */
const quote = cell => /[",;]|^\s|\s$/.test(cell) ? `"${cell.replace(/"/g, '""')}"` : cell;

/** @param {string} text */
export function textCell(text) {
    const start = text.replace(INVISIBLE, ""), characters = [...text];

    if (!text.startsWith("'") && !(FORMULA.test(start) && !NUMBER.test(start)) &&
        !characters.some(each => isControl(each.charCodeAt(0))))
        return quote(text);
    return quote("'" + characters.map(each => each === "\\" ? "\\\\"
        : isControl(each.charCodeAt(0)) ? escapeByte(each.charCodeAt(0)) : each).join(""));
}

/** @param {string} name @param {string[]} lines */
export function download(name, lines) {
    // Without the byte order mark, Excel reads UTF-8 as a legacy code page.
    const url = URL.createObjectURL(new Blob(["\ufeff", lines.join("\r\n"), "\r\n"], {type: "text/csv"}));

    element("a", {href: url, download: `${name}.csv`}).click();
    setTimeout(() => URL.revokeObjectURL(url), REVOKE_MS);
}
