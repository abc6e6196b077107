// The overview's rows of trunks and other limits: the calls in progress, and today's calls, peak and time full.
import {element, formatSpan, historyLink, plural} from "./dom.js";
import {gapsIn} from "./history_series.js";

/**
 * @typedef {import("./today.js").Today} Today
 * @typedef {{name: string, now: number, max?: number, today?: import("./today.js").LimitToday,
 *            hours?: {peak: number, full: boolean, unknown: boolean}[], isApproximate?: boolean,
 *            isInterrupted?: boolean, keyed?: boolean, denied?: number}} Trunk
 */

const HOUR_MS = 3600000, DAY_HOURS = 24;
const TICKS = [0, 6, 12, 18, DAY_HOURS]
    .map(hour => new Date(hour * HOUR_MS).toLocaleTimeString([], {hour: "numeric", timeZone: "UTC"}));
export const BOOKKEEPING_LIMITS = ["prepaid-calls", "minutes-calls"];

/** @param {import("./today.js").LimitToday} limit @param {import("./history_series.js").Report} report */
function hoursOf(limit, report) {
    const hours = report.intervals.slice(1).map((endMs, i) => {
        const hour = limit.hours.find(each => each.start_ms === report.intervals[i]);
        const span = {since_ms: report.intervals[i], until_ms: Math.min(endMs, report.until_ms)};
        const gaps = gapsIn(span, report.covered);
        const isMissing = gaps.length === 1 && gaps[0].since_ms === span.since_ms && gaps[0].until_ms === span.until_ms;

        return {peak: hour ? hour.peak : 0, full: Boolean(hour && hour.full_seconds), unknown: isMissing};
    });
    const doubtful = limit.hours.filter(hour => hour.full_seconds > 0 && hour.approximate);
    // The log releases the slots of a stopped node only when it restarts, however long ago the calls ended.
    const isInterrupted = (report.warnings || []).some(outage => outage.type === "node_down" &&
        doubtful.some(hour => outage.since_ms < hour.start_ms + HOUR_MS && outage.until_ms > hour.start_ms));

    return {hours, isApproximate: doubtful.length > 0, isInterrupted};
}

/**
 * Returns true for a limit in which the outbound rules track their calls. The node marks those that it knows. After a
 * restart, only the log has the name.
 * @param {string} name @param {{limits: any[]}} usage The response to GET /v1/usage.
 */
export function isBookkeeping(name, {limits}) {
    const known = limits.find(limit => limit.name === name);

    return known ? Boolean(known.internal) : BOOKKEEPING_LIMITS.includes(name);
}

/**
 * Combines the limits that the node knows now with those in its log, fullest first.
 * @param {{name: string, keyed: boolean, max: number | null, in_use: number, denied_today: number}[]} current
 * @param {Today} today
 */
export function trunksOf(current, {limits, report}) {
    /** @type {Map<string, Trunk>} */
    const trunks = new Map(limits.map(limit =>
        [limit.name, {name: limit.name, now: 0, max: limit.max, today: limit, ...hoursOf(limit, report)}]));
    /** @param {Trunk} trunk */
    const fullness = ({now, max, today}) => max ? Math.max(now, today ? today.peak : 0) / max : 0;

    for (const {name, keyed, max, in_use: now, denied_today: denied} of current) {
        const logged = trunks.get(name);
        trunks.set(name, {...logged, name, now, keyed, denied, max: keyed ? undefined : max || logged && logged.max});
    }
    return [...trunks.values()].sort((a, b) => fullness(b) - fullness(a) || (a.name < b.name ? -1 : 1));
}

/** @param {Trunk} trunk */
function todayText({now, max, keyed, denied, today, isApproximate, isInterrupted}) {
    const {calls, peak, full_seconds: seconds} = today;
    const span = isInterrupted ? "an unknown time" : `${isApproximate ? "about " : ""}${formatSpan(1000 * seconds)}`;

    // The summary may be older than the calls in progress.
    return calls === 0 && peak === 0 && now === 0 ? "No calls today"
        : `Today: ${plural(calls, "call")}, peak ${Math.max(peak, now).toLocaleString()}` +
          (keyed ? ` over all keys${denied > 0 ? `, ${denied.toLocaleString()} denied because a key was full` : ""}`
              : seconds > 0 ? `, full for ${span}` : max && now < max ? ", never full" : "");
}

/** @param {Trunk} trunk */
function hoursChart({max, hours}) {
    const top = Math.max(max || 1, ...hours.map(hour => hour.peak));
    const bars = Array.from({length: Math.max(DAY_HOURS, hours.length)}, (_, i) => {
        const {peak = 0, full = false, unknown = false} = hours[i] || {};
        const bar = element("i", {className: unknown ? "gap" : full ? "bar full" : "bar"});

        bar.style.height = `${unknown ? 100 : 100 * peak / top}%`;
        return bar;
    });

    return element("figure", {className: "hours", ariaHidden: "true"}, element("p", {className: "bars"}, ...bars),
                   element("p", {}, ...TICKS.map(tick => element("span", {}, tick))));
}

/** @param {Trunk} trunk */
export function trunkRow(trunk) {
    const {name, now, max, today} = trunk, isFull = max !== undefined && now >= max;
    const text = max ? `${now.toLocaleString()} of ${max.toLocaleString()}` : plural(now, "call");

    return element("li", {}, element(
        "div", {className: isFull ? "danger" : ""},
        element("p", {className: "usage"}, element("bdi", {className: "key"}, historyLink({kind: "limit", name}, name)),
                element("span", {}, `${isFull ? "Full: " : ""}${text} now`)),
        max ? element("progress", {max, value: now, ariaHidden: "true"}) : "",
        today ? element("small", {}, todayText(trunk)) : ""), today ? hoursChart(trunk) : "");
}
