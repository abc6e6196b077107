// The overview: the node's health, how today is going, and the details of the nodes.
import {pacedListing, request} from "./api.js";
import {addCallSample} from "./call_chart.js";
import {$, element, formatSpan, formatTime, historyLink, plural, renderRows, setText} from "./dom.js";
import {gapTexts, warningsOf} from "./history_series.js";
import {readLabels, withLabels} from "./labels.js";
import {readLocks, showLocks} from "./locks.js";
import {searchPhones} from "./phone_search.js";
import {markLocks, updateFullRows} from "./quota_marks.js";
import {showRelevant} from "./relevance.js";
import {VERDICTS} from "./status.js";
import {latestToday, maySeeToday} from "./today.js";
import {isBookkeeping, trunkRow, trunksOf} from "./trunks.js";
import {denialsIn, deniedRow, quotaTitle, usageRow} from "./usage.js";

/** @typedef {import("./status.js").Status} Status @typedef {import("./status.js").ClusterNode} ClusterNode */

const TRUNKS_SHOWN = 8, DENIALS_SHOWN = 8, ROWS_SHOWN = 5;
const PAGE_MS = 10000; // Each page of a ranking makes the node scan thousands of totals.
const fullestQuotas = pacedListing("quotas", {sort: "fullest", limit: ROWS_SHOWN}, PAGE_MS);
const highestCounters = pacedListing("counters", {sort: "total", limit: ROWS_SHOWN}, PAGE_MS);
/** @type {Record<string, string[]>} The verdict and label of a node's state. Any other state is not OK. */
const STATES = {"serving": ["ok", "Serving"], "connected": ["ok", "Connected"],
                "catching-up": ["attention", "Catching up"], "unreachable": ["not ok", "Unreachable"],
                "unresponsive": ["not ok", "Not responding"], "too-old": ["not ok", "Version too old"]};

/** @param {ClusterNode} node */
function lagText({self, state, behind, heard_ms: heardMs, ack_ms: ackMs}) {
    const lag = behind ? `${plural(behind, "block")} behind` : "";

    if (self)
        return "";
    if (state === "unreachable" || state === "unresponsive")
        return [typeof heardMs === "number" ? `Last seen ${formatSpan(heardMs)} ago` : "Never seen", lag]
            .filter(Boolean).join(", ");
    return (lag || (behind === 0 ? "Up to date" : "Lag unknown")) +
        (typeof ackMs === "number" ? `, confirms in ${ackMs.toLocaleString()} ms` : "");
}

/** @param {ClusterNode} node */
function nodeRow(node) {
    const [verdict, label] = STATES[node.state] || ["not ok", `Not serving: ${node.state}`];
    const badge = element("span", {className: "badge"}, label);

    badge.dataset.verdict = verdict;
    return element("li", {}, element(
        "div", {}, element("p", {className: "usage"}, element("bdi", {className: "key"}, node.name), badge),
        element("small", {}, node.self ? "This node" : `${node.address}\n${lagText(node)}`)));
}

/** @param {{severity?: string, what: string, do: string}} problem */
const problemRow = problem => element(
    "li", {className: problem.severity === "not ok" ? "danger" : ""},
    element("div", {}, element("p", {}, problem.what), element("small", {}, problem.do)));

/** @param {Status} status */
export function showStatus({node, version, numbers, verdict, peers, problems, notices = [], nodes, calls,
                            time_ms: timeMs}) {
    const connected = peers.count > 0 ? `${peers.connected} of ${peers.count} peers are connected` : "";
    const summary = verdict === "ok" ? `${node} is counting` : problems ? plural(problems.length, "problem")
        : "ask your administrator to run tallyctl status";

    $("#verdict").dataset.verdict = verdict;
    setText($("#verdict h3"), `${VERDICTS[verdict]}: ${[summary, connected].filter(Boolean).join(", ")}`);
    renderRows($("#verdict"), problems || [], problemRow);
    $("#notices").hidden = notices.length === 0;
    renderRows($("#notices"), notices, problemRow);
    setText($("#numbers"), numbers === "FINAL" ? "Unique" : "May repeat");
    setText($("#numbers-hint"), `Status ${numbers} in the dialplan`);
    setText($("#version"), `Tally ${version}`);
    for (const each of document.querySelectorAll(".needs-nodes"))
        each.toggleAttribute("hidden", !nodes);
    $("#no-nodes").hidden = Boolean(nodes);
    renderRows($("#nodes"), nodes || [], nodeRow);
    if (calls) {
        setText($("#open-calls"), calls.open.toLocaleString());
        addCallSample(timeMs, calls.accepted);
    }
}

/**
 * @template T
 * @param {string} selector @param {T[]} items @param {(item: T) => HTMLElement} createRow
 * @param {string} empty The text if there are no items. @param {number} shown
 */
function showPanel(selector, items, createRow, empty, shown) {
    if (items.length > 0)
        showRelevant($(selector).dataset.needs);
    renderRows($(selector), items.slice(0, shown), createRow);
    setText($(`${selector} > .hint`), items.length === 0 ? empty
        : items.length > shown ? `${shown} of ${items.length.toLocaleString()} are shown.` : "");
}

/** @param {{name: string, amount: number | string}} counter */
const counterRow = ({name, amount}) => element("li", {}, element("div", {}, element(
    "p", {className: "usage"}, element("bdi", {className: "key"}, historyLink({kind: "counter", name}, name)),
    element("span", {}, BigInt(amount).toLocaleString()))));

/**
 * Without the log, the current totals stand in for today's.
 * @param {import("./today.js").Today} today @param {AbortSignal} signal
 */
async function showCounters({counters, report, error}, signal) {
    const usesTotals = !maySeeToday() || Boolean(error);
    const rows = !usesTotals ? counters : (await highestCounters(signal))
        .map(({name, total}) => ({name, amount: total})).sort((a, b) => Number(BigInt(b.amount) - BigInt(a.amount)));

    setText($("#busiest h3"), usesTotals ? "Highest counters" : "Busiest counters today");
    showPanel("#busiest", rows.slice(0, ROWS_SHOWN), counterRow,
              usesTotals ? "No counters that you may see." : report ? "No counts that you may see." : "", ROWS_SHOWN);
}

/** @param {import("./locks.js").Lock[]} locks @param {Map<string, string>} labels @param {AbortSignal} signal */
async function showQuotas(locks, labels, signal) {
    const quotas = (await fullestQuotas(signal)).sort((a, b) => b.amount / b.max - a.amount / a.max);

    showPanel("#nearest", withLabels(markLocks(await updateFullRows(quotas.slice(0, ROWS_SHOWN)), locks), labels),
              quota => usageRow("quota", quota, [quotaTitle(quota)]),
              "None with a maximum that you may see.", ROWS_SHOWN);
}

/** @param {import("./today.js").Today} today */
const remarksOn = ({report, error}) => error ? `Today's numbers are not available. ${error}`
    : !maySeeToday() ? "These are the current values. To see the whole day, your token needs the right history."
    : !report ? "Reading today's log…"
    : [`Today's numbers are from ${formatTime(report.until_ms, "medium")}.`, ...gapTexts(report),
       ...warningsOf(report)].join(" ");

/** @param {AbortSignal} signal @param {boolean} isPoll */
export async function loadOverview(signal, isPoll) {
    const today = latestToday();
    const [usage, locks, labels] = await Promise.all(
        [request("GET", "usage"), readLocks(signal), readLabels(signal, isPoll), isPoll || searchPhones()]);

    signal.throwIfAborted();
    showLocks(locks, labels);
    showPanel("#trunks", trunksOf(usage.limits, today).filter(trunk => !isBookkeeping(trunk.name, usage)), trunkRow,
              "No calls in the limits that you may see.", TRUNKS_SHOWN);
    showPanel("#denied", denialsIn(usage), deniedRow, "None that you may see.", DENIALS_SHOWN);
    setText($("#today-remarks"), remarksOn(today));
    await Promise.all([showQuotas(locks, labels, signal), showCounters(today, signal)]);
}
