// The overview: the node's health, its calls, the nodes of its cluster, and the fullest limits.
import {addCallSample} from "./call_chart.js";
import {$, element, formatSpan, plural, renderRows, setText} from "./dom.js";
import {VERDICTS} from "./status.js";
import {deniedRow, fetchLimits, limitRow} from "./usage.js";

/** @typedef {import("./status.js").Status} Status @typedef {import("./status.js").ClusterNode} ClusterNode */

const LIMITS_SHOWN = 5;
/** @type {Record<string, string[]>} The verdict and label of a node's state. Any other state is not OK. */
const STATES = {"serving": ["ok", "Serving"], "connected": ["ok", "Connected"],
                "catching-up": ["attention", "Catching up"], "unreachable": ["not ok", "Unreachable"],
                "unresponsive": ["not ok", "Not responding"]};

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
    setText($("#numbers"), numbers);
    setText($("#numbers-hint"), numbers === "FINAL" ? "Each number is unique" : "Duplicates are possible");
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

/** @param {AbortSignal} signal */
export async function loadOverview(signal) {
    const {limits, denied} = await fetchLimits(signal);
    const fullness = (/** @type {import("./usage.js").Usage} */ limit) => limit.max ? limit.amount / limit.max : 0;

    $("#denied").hidden = denied.length === 0;
    renderRows($("#denied"), denied.slice(0, LIMITS_SHOWN), deniedRow);
    setText($("#denied .hint"), denied.length <= LIMITS_SHOWN ? ""
        : `${LIMITS_SHOWN} of ${denied.length.toLocaleString()} limits and quotas`);
    setText($("#slots"), limits.reduce((sum, limit) => sum + limit.amount, 0).toLocaleString());
    renderRows($("#fullest"), limits.sort((a, b) => fullness(b) - fullness(a)).slice(0, LIMITS_SHOWN), limitRow);
    setText($("#fullest .hint"), limits.length === 0 ? "No calls in the limits that you may see."
        : limits.length > LIMITS_SHOWN ? `${LIMITS_SHOWN} of ${limits.length.toLocaleString()} limits` : "");
}
