// The views of call limits and quotas.
import {listAll, may, request, writePath} from "./api.js";
import {$, confirmAction, describe, element, formatTime, notifyWritten, plural, renderRows, rowButton,
        setText} from "./dom.js";
import {SearchView, searchTerms} from "./search.js";

/**
 * @typedef {import("./api.js").Item & {amount: number, max?: number}} Usage
 * @typedef {Usage & {period: string, ends_ms?: number}} Quota
 */

const quotas = new SearchView("quotas", quotaRow,
                              text => [...searchTerms(text)].map(search => ({search, exhausted: true})));

/** @param {Usage} usage @param {string[]} details */
function usageRow({name, of, amount, max}, details) {
    const full = max !== undefined && amount >= max;
    const text = amount.toLocaleString() + (max === undefined ? "" : ` of ${max.toLocaleString()}`);

    return element("li", {}, element(
        "div", {className: full ? "danger" : ""},
        element("p", {className: "usage"}, element("bdi", {className: "key"}, of || name),
                element("span", {}, full ? `Full: ${text}` : text)),
        max ? element("progress", {max, value: amount, ariaHidden: "true"}) : "",
        element("small", {}, details.filter(Boolean).join("\n"))));
}

/** @param {Usage} limit */
export const limitRow = limit => usageRow(limit, [limit.of ? limit.name : ""]);

/** Returns the limits in use, sorted by name and key. @param {AbortSignal} signal */
export async function fetchLimits(signal) {
    const slots = await listAll("limits", {}, signal);
    /** @type {Map<string, Usage>} */
    const limits = new Map();

    // Each call brings its own maximum. The latest call's is the one that the dialplan now uses.
    for (const {name, of, max} of slots.sort((a, b) => (a.since_ms || 0) - (b.since_ms || 0))) {
        const id = `${name} ${of || ""}`, {amount} = limits.get(id) || {amount: 0};
        limits.set(id, {name, of, max, amount: amount + 1});
    }
    return [...limits].sort(([a], [b]) => a < b ? -1 : 1).map(([, limit]) => limit);
}

/** @param {AbortSignal} signal */
export async function loadLimits(signal) {
    const limits = await fetchLimits(signal);

    renderRows($("#limits-view"), limits, limitRow);
    setText($("#limits-view .summary"),
            limits.length > 0 ? "Calls in progress, updated automatically"
                              : "No calls in the limits that you may see.");
}

/** Puts a period such as per=day, for=90m or none into words. @param {string} period */
function periodText(period) {
    /** @type {Record<string, string>} */
    const units = {s: "second", m: "minute", h: "hour", d: "day"};
    const [, count, unit] = /^for=(\d+)([smhd])$/.exec(period) || [];

    if (unit)
        return `in ${plural(Number(count), units[unit])}`;
    return period === "none" ? "in total" : period.replace("=", " ");
}

/** @param {Quota} quota */
function quotaRow(quota) {
    const row = usageRow(quota, [`${quota.name} ${periodText(quota.period)}`,
                                 quota.ends_ms ? `Resets ${formatTime(quota.ends_ms)}` : ""]);
    const reset = async () => notifyWritten(`Reset ${describe(quota)}.`,
                                            await request("DELETE", writePath("quotas", quota.name), {of: quota.of}));

    row.append(element("span", {className: "actions"}, !may("write", quota.name) ? "" : rowButton(
        "Reset", quota, () => confirmAction("Reset", "quota",
                                            `The total of ${describe(quota)} will be 0 in all its periods.`, reset))));
    return row;
}

/** @param {AbortSignal} signal */
export async function loadQuotas(signal) {
    await quotas.loadNames(signal);
    quotas.showNames(name => name || "All quotas");
    await quotas.load(signal);
}
