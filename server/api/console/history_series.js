// Turns a report of the node into one point for each hour or day. It does not touch the page.
import {sentence} from "./api.js";

/**
 * @typedef {{since_ms: number, until_ms: number}} Span
 * @typedef {Span & {rows: any[], intervals: number[], covered: Span[], time_zone: string}} Report
 * @typedef {object} Point The members from `amount` on are those of tallyctl report.
 * @property {number} startMs
 * @property {number} endMs
 * @property {"full" | "partial" | "none"} coverage How much of the interval, up to now, the log covers.
 * @property {Span[]} gaps The parts that it does not cover.
 * @property {number} amount
 * @property {number} corrections
 * @property {number} calls
 * @property {number} peak
 * @property {number | undefined} max
 * @property {number} full_seconds
 * @property {number} erlangs
 * @property {boolean} approximate
 */

/** Returns the parts of a span that are not covered. @param {Span} span @param {Span[]} covered Sorted by time. */
export function gapsIn({since_ms: sinceMs, until_ms: untilMs}, covered) {
    const gaps = [];

    for (const part of [...covered, {since_ms: untilMs, until_ms: untilMs}]) {
        if (Math.min(part.since_ms, untilMs) > sinceMs)
            gaps.push({since_ms: sinceMs, until_ms: Math.min(part.since_ms, untilMs)});
        sinceMs = Math.max(sinceMs, part.until_ms);
    }
    return gaps;
}

/**
 * Returns a response's warnings as sentences. The pages show missing time themselves, from `covered`.
 * @param {{warnings?: {type: string, message: string}[]}} response
 */
export const warningsOf = ({warnings = []}) =>
    warnings.filter(warning => warning.type !== "log_incomplete").map(warning => sentence(warning.message));

/** Each key of a limit has its own slots, so the fullest key stands for the limit. @param {any[]} rows */
function combine(rows) {
    const sum = (/** @type {string} */ member) => rows.reduce((total, row) => total + (row[member] || 0), 0);
    const [fullest = {}] = [...rows].sort((a, b) => b.full_seconds - a.full_seconds || b.peak - a.peak);

    return {amount: sum("amount"), corrections: sum("corrections"), calls: sum("calls"), erlangs: sum("erlangs"),
            peak: fullest.peak || 0, max: fullest.max, full_seconds: fullest.full_seconds || 0,
            approximate: rows.some(row => row.approximate)};
}

/** @param {Report} report @param {any[]} rows Those of its rows that are wanted. @returns {Point[]} */
export function pointsOf(report, rows) {
    return report.intervals.slice(1).map((endMs, i) => {
        const startMs = report.intervals[i], own = rows.filter(row => row.start_ms === startMs);
        const span = {since_ms: Math.max(startMs, report.since_ms), until_ms: Math.min(endMs, report.until_ms)};
        const gaps = gapsIn(span, report.covered);
        const missingMs = gaps.reduce((sum, gap) => sum + gap.until_ms - gap.since_ms, 0);
        const coverage = missingMs === 0 ? "full"
            : missingMs < span.until_ms - span.since_ms || own.length > 0 ? "partial" : "none";

        return {startMs, endMs, coverage, gaps, ...combine(own)};
    });
}
