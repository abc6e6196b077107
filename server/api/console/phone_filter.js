// Filters and sorts the rows of Phones and Bill in the page, without a request.
import {element} from "./dom.js";
import {callerOf, searchTerms} from "./search.js";

/**
 * @typedef {Record<string, any>} Row
 * @typedef {(a: Row, b: Row) => number} Comparison
 * @typedef {{member: string, title: string, compare?: Comparison}} Column Without `compare`, it has numbers.
 */

const FULL_NUMBER = /\d{7}/;

/** Puts 101 before 1001. */
export const comparePhones = new Intl.Collator([], {numeric: true}).compare;

/** Compares a member that is text. Rows without it come last. @param {string} member @returns {Comparison} */
export const byText = member => (a, b) =>
    Number(!a[member]) - Number(!b[member]) || comparePhones(a[member] || "", b[member] || "");

/** Must agree with common/rules/site_prefix.h, except for the case. @param {string} text */
export const isSitePrefix = text => /^[a-z][a-z0-9]{0,13}-$/i.test(text);

/** @param {string} text */
const folded = text => text.normalize().toLowerCase();

/**
 * Returns a function that says whether a phone's name or label contains the text. A site's prefix matches only the
 * start of a name, so that b- selects neither club-1 nor a phone with the label "Lab-2".
 * @param {string} text @returns {(phone?: string, label?: string) => boolean}
 */
export function phoneMatcher(text) {
    const wanted = folded(text), terms = [...searchTerms(text)].map(folded);
    // Only a full phone number is stored without its leading zeros, so 0201 does not select the extension 201.
    const extensionTerms = callerOf(text) ? [wanted, text.replace(/\(0\)|\D/g, "")] : terms;

    if (isSitePrefix(text))
        return (phone = "") => folded(phone).startsWith(wanted);
    return (phone = "", label = "") => folded(label).includes(wanted) ||
        (FULL_NUMBER.test(phone) ? terms : extensionTerms).some(term => folded(phone).includes(term));
}

/** The column by which a table is sorted. It starts with the first. */
export class SortOrder {
    /** @param {() => void} onChange */
    constructor(onChange) {
        this.onChange = onChange;
        this.member = "";
        this.isDescending = false;
    }

    /** The chosen column may be absent from the table that is shown now. @param {Column[]} columns */
    resolve(columns) {
        const column = columns.find(each => each.member === this.member);

        return {column: column || columns[0], isDescending: Boolean(column) && this.isDescending};
    }

    /** Equal rows are in the order of the first column. @param {Row[]} rows @param {Column[]} columns */
    sort(rows, columns) {
        const {column: {member, compare = (a, b) => a[member] - b[member]}, isDescending} = this.resolve(columns);

        return [...rows].sort((a, b) => (isDescending ? compare(b, a) : compare(a, b)) || columns[0].compare(a, b));
    }

    /** Returns the value for aria-sort, or null. @param {Column} column @param {Column[]} columns */
    directionOf(column, columns) {
        const order = this.resolve(columns);

        return order.column !== column ? null : order.isDescending ? "descending" : "ascending";
    }

    /**
     * Returns a column's title as a button. The first click on a column of numbers puts the highest first.
     * @param {Column} column @param {Column[]} columns
     */
    button(column, columns) {
        const direction = this.directionOf(column, columns);
        const button = element("button", {type: "button", className: `sort ${direction || ""}`,
                                          title: direction ? `Sorted in ${direction} order` : "Sort by this column"},
                               column.title);

        button.dataset.member = column.member;
        button.onclick = () => {
            const section = button.closest("section");

            this.member = column.member;
            this.isDescending = direction ? direction === "ascending" : !column.compare;
            this.onChange();
            // The buttons have been replaced.
            [...section.querySelectorAll(".sort")].find(each => each.dataset.member === column.member).focus();
        };
        return button;
    }
}
