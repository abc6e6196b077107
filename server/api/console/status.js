// Polls the node's status for as long as the console is visible, and shows in the header whether the page is live.
import {request} from "./api.js";
import {$, formatTime, refresh, setText} from "./dom.js";

/**
 * @typedef {{name: string, self: boolean, state: string, address?: string, behind?: number | null,
 *            heard_ms?: number | null, ack_ms?: number | null}} ClusterNode
 * @typedef {object} Status As returned by GET /v1/status. The optional members need the right nodes = read.
 * @property {string} node
 * @property {string} version
 * @property {"FINAL" | "PROVISIONAL"} numbers
 * @property {"ok" | "attention" | "not ok"} verdict
 * @property {{count: number, connected: number}} peers
 * @property {number} time_ms
 * @property {{severity: string, what: string, do: string}[]} [problems]
 * @property {{what: string, do: string}[]} [notices]
 * @property {ClusterNode[]} [nodes]
 * @property {{open: number, accepted: number}} [calls]
 */

export const POLL_MS = 2000;
const LOST_MS = 5000; // A node that takes longer to respond counts as unreachable.
export const VERDICTS = {"ok": "OK", "attention": "Attention", "not ok": "Not OK"};

/** @param {string} verdict @param {string} text */
function showBadge(verdict, text) {
    $("#health").dataset.verdict = verdict;
    setText($("#health"), text);
}

/** @param {(status: Status) => void} onStatus Called with each response. */
export function watchStatus(onStatus) {
    let heard = new Date(), polling = new AbortController();

    async function poll() {
        polling.abort();
        if (document.hidden)
            return;
        const {signal} = polling = new AbortController();
        /** @type {Status | Error} */
        const status = await request("GET", "status", {}, undefined, {timeoutMs: LOST_MS}).catch(error => error);

        if (signal.aborted)
            return;
        setTimeout(() => signal.aborted || poll(), POLL_MS);
        $("#console").classList.toggle("stale", status instanceof Error);
        if (status instanceof Error) {
            showBadge("not ok", "Offline");
            setText($("#offline"), `${status.message} What you see is from ${formatTime(heard.getTime(), "medium")} ` +
                                   "or earlier, and may be out of date. Retrying…");
        } else {
            heard = new Date();
            showBadge(status.verdict, VERDICTS[status.verdict]);
            if ($("#offline").textContent !== "")
                refresh(); // Not every view polls.
            setText($("#offline"), "");
            onStatus(status);
        }
    }

    addEventListener("visibilitychange", () => {
        // A hidden page does not poll, so it returns with old numbers.
        if (Date.now() - heard.getTime() > LOST_MS)
            $("#console").classList.add("stale");
        poll();
    });
    poll();
}
