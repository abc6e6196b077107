// Turns a report of the node into one point for each hour or day. It does not touch the page.
import {nodeZone, sentence} from "./api.js";
import {formatSpan, formatTime} from "./dom.js";

/**
 * @typedef {{since_ms: number, until_ms: number}} Span
 * @typedef {Partial<Span> & {type: string, message: string, reason?: string}} Warning
 * @typedef {Span & {future_ms?: number, covered: Span[], warnings?: Warning[]}} Coverage
 * @typedef {Coverage & {rows: any[], intervals: number[], time_zone: string}} Report
 * @typedef {object} Point The members from `amount` on are those of tallyctl report.
 * @property {number} startMs
 * @property {number} endMs
 * @property {"full" | "partial" | "none"} coverage How much of the interval, up to now, the log covers.
 * @property {Span[]} gaps The parts that it does not cover.
 * @property {boolean} full All slots of a limit were in use at some time.
 * @property {number} amount
 * @property {number} corrections
 * @property {number} calls
 * @property {number} peak
 * @property {number | undefined} max
 * @property {number | undefined} full_seconds Unknown if the node stopped while calls held slots.
 * @property {number | undefined} erlangs Likewise.
 * @property {boolean} approximate
 */

/** @type {Record<string, string>} */
const OUTAGE_TEXTS = {
    stopped: "The node was not running",
    frozen: "The node was frozen",
    disk_full: "The node's disk was full",
    refusing: "The node could not count",
    peer_removed: "A node that has been removed was out of contact",
};
/** @type {Record<string, (when: string, reason?: string) => string>} Warnings whose times the page formats itself. */
const GAP_TEXTS = {
    node_down: (when, reason = "stopped") => reason === "abandoned"
        ? `Calls ${when} have left no count, as after a crash of Asterisk.`
        : `${OUTAGE_TEXTS[reason]} ${when.replace("from", "from about")}, so calls may have passed unrecorded.`,
    lost_in_join: when => `Usage ${when}, before a node joined the cluster, is missing.`,
    lost_state: when => `Data ${when} may be lost, because the node started empty. It may need a restore.`,
    lost_in_restore: when => `Usage ${when} is missing, because a node was restored from a backup.`,
};
const OUTAGES_LISTED_MAX = 3;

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
 * Says which parts of the range the log lacks, so that they do not pass for a quiet time. Parts that a warning
 * explains are left to warningsOf().
 * @param {Coverage} response
 */
export function gapTexts(response) {
    const explained = /** @type {Span[]} */ ((response.warnings || []).filter(warning => "since_ms" in warning));
    const elapsed = {since_ms: response.since_ms, until_ms: response.future_ms || response.until_ms};

    return gapsIn(elapsed, [...response.covered, ...explained].sort((a, b) => a.since_ms - b.since_ms)).map(
        gap => gap.since_ms === elapsed.since_ms && gap.until_ms === elapsed.until_ms
            ? "The log has nothing from this time."
            : gap.since_ms === response.since_ms ? `The log has nothing before ${formatTime(gap.until_ms)}.`
            : `The log lacks ${formatTime(gap.since_ms)} to ${formatTime(gap.until_ms)}.`);
}

/**
 * Returns a response's warnings as sentences. The pages show the start of the log themselves, from `covered`.
 * @param {{warnings?: Warning[]}} response
 */
export function warningsOf({warnings = []}) {
    const format = new Intl.DateTimeFormat([], {dateStyle: "medium", timeStyle: "short", timeZone: nodeZone()}).format;
    const earlier = warnings.filter(warning => warning.type === "node_down").slice(0, -OUTAGES_LISTED_MAX);
    const earlierMs = earlier.reduce((sum, outage) => sum + outage.until_ms - outage.since_ms, 0);
    /** @param {Warning} warning */
    const text = ({type, message, reason, since_ms: sinceMs, until_ms: untilMs}) => !(type in GAP_TEXTS)
        ? sentence(message)
        : GAP_TEXTS[type](sinceMs ? `from ${format(sinceMs)} to ${format(untilMs)}` : `before ${format(untilMs)}`,
                          reason);

    return [...warnings.filter(warning => warning.type !== "log_incomplete" && !earlier.includes(warning)).map(text),
            ...earlier.length > 0 ? [`Earlier outages add up to ${formatSpan(earlierMs)}.`] : []];
}

/** Each key of a limit has its own slots, so the fullest key stands for the limit. @param {any[]} rows */
function combine(rows) {
    const sum = (/** @type {string} */ member) => rows.reduce((total, row) => total + (row[member] || 0), 0);
    const [fullest = {}] = [...rows].sort((a, b) => b.full_seconds - a.full_seconds || b.peak - a.peak);

    return {amount: sum("amount"), corrections: sum("corrections"), calls: sum("calls"), erlangs: sum("erlangs"),
            peak: fullest.peak || 0, max: fullest.max, full_seconds: fullest.full_seconds || 0,
            full: fullest.full_seconds > 0, approximate: rows.some(row => row.approximate)};
}

/** @param {Report} report @param {any[]} rows Those of its rows that are wanted. @returns {Point[]} */
export function pointsOf(report, rows) {
    const outages = (report.warnings || []).filter(warning => warning.type === "node_down");

    return report.intervals.slice(1).map((endMs, i) => {
        const startMs = report.intervals[i], own = rows.filter(row => row.start_ms === startMs), sums = combine(own);
        const span = {since_ms: Math.max(startMs, report.since_ms), until_ms: Math.min(endMs, report.until_ms)};
        const gaps = gapsIn(span, report.covered);
        const missingMs = gaps.reduce((sum, gap) => sum + gap.until_ms - gap.since_ms, 0);
        // The log releases the slots of a stopped node only when it restarts, however long ago the calls ended.
        const isInterrupted = sums.approximate && outages.some(each => each.since_ms < endMs && each.until_ms > startMs);
        const hasData = isInterrupted ? sums.calls > 0 : own.length > 0;
        const coverage = missingMs === 0 ? "full"
            : missingMs < span.until_ms - span.since_ms || hasData ? "partial" : "none";

        return {startMs, endMs, coverage, gaps, ...coverage === "none" ? combine([]) : sums,
                ...isInterrupted && {full_seconds: undefined, erlangs: undefined}};
    });
}
