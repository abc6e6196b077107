// What a bill and a statement share: the choice of a month and of a quota's period, and the report of gaps.
import {nodeTimeMs} from "./api.js";
import {spreadsheetTimes} from "./csv.js";
import {periodText, setOptions} from "./dom.js";
import {gapTexts, warningsOf} from "./history_series.js";

const MONTHS_OFFERED = 25;

/** Returns a month such as 2026-11, in the node's time zone. @param {number} monthsAgo */
export function monthBefore(monthsAgo) {
    const [year, month] = spreadsheetTimes()(nodeTimeMs()).split("-").map(Number);
    return new Date(Date.UTC(year, month - 1 - monthsAgo)).toISOString().slice(0, "YYYY-MM".length);
}

/** @param {string} text */
export const isMonth = text => /^\d{4}-(0[1-9]|1[0-2])$/.test(text);

/** @param {string} month */
export const monthText = month =>
    new Date(month).toLocaleDateString([], {month: "long", year: "numeric", timeZone: "UTC"});

/** Returns the options of a menu of recent months. @param {string} chosen */
export const monthOptions = chosen =>
    [...new Set([...Array.from({length: MONTHS_OFFERED}, (_, i) => monthBefore(i)), chosen])]
        .map(each => [each, monthText(each)]);

/**
 * A call that counts in two periods has a row in each, so only one period is shown. A reset has none, and stays.
 * @template {{period?: string}} T
 * @param {T[]} all @param {string} wanted @param {HTMLSelectElement} [menu] Gets the periods, if there is a choice.
 */
export function rowsOfOnePeriod(all, wanted, menu) {
    const periods = [...new Set(all.map(row => row.period).filter(Boolean))];
    const period = [wanted, "per=month"].find(each => periods.includes(each)) || periods[0];

    if (menu) {
        menu.hidden = periods.length < 2;
        setOptions(menu, periods.map(each => [each, `Counted ${periodText(each)}`]), period);
    }
    return all.filter(row => !row.period || row.period === period);
}

/** @param {Parameters<typeof gapTexts>[0] & {incomplete: boolean}} response @param {"bill" | "statement"} noun */
export const gapsText = (response, noun) =>
    [response.incomplete && `This ${noun} is incomplete.`, ...gapTexts(response), ...warningsOf(response)]
        .filter(Boolean).join(" ");
