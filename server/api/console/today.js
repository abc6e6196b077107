// Keeps the node's summary of today, which comes from the log. It may take a while, so no view waits for it.
import {HISTORY_TIMEOUT_MS, request, session} from "./api.js";
import {refresh} from "./dom.js";

/**
 * @typedef {{start_ms: number, peak: number, full_seconds: number, approximate: boolean}} Hour
 * @typedef {{name: string, calls: number, peak: number, max?: number, full_seconds: number, hours: Hour[]}} LimitToday
 * @typedef {import("./history_series.js").Report} Report
 * @typedef {{limits: LimitToday[], counters: {name: string, amount: number}[], report?: Report, error?: string}} Today
 */

const REFRESH_MS = 15000; // The node caches its summary at least this long.
const RETRY_MAX_MS = 600000; // A query that fails may have read the log for half a minute.

/** @type {Today} */
let today = {limits: [], counters: []};
let dueMs = 0, pauseMs = REFRESH_MS;

export const maySeeToday = () => session.token.history.length > 0 && session.token.read.length > 0;

/** @returns {Promise<Today>} */
const fetchToday = () => request("GET", "today", {}, undefined, {timeoutMs: HISTORY_TIMEOUT_MS})
    .then(report => ({limits: report.limits, counters: report.counters, report}),
          error => ({limits: [], counters: [], error: error.message}));

/** @param {Today} summary */
function store(summary) {
    const isFirst = !today.report && !today.error;

    today = summary;
    pauseMs = summary.error ? Math.min(2 * pauseMs, RETRY_MAX_MS) : REFRESH_MS;
    dueMs = performance.now() + pauseMs;
    if (isFirst && ["", "#overview", "#limits"].includes(location.hash))
        refresh();
}

/** Returns the latest summary, which is empty until there is one, and requests the next if it is due. */
export function latestToday() {
    if (maySeeToday() && performance.now() >= dueMs) {
        dueMs = Infinity;
        fetchToday().then(store);
    }
    return today;
}
