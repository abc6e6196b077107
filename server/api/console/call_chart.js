// The chart of calls per second. The node reports only a running total, so the history begins when the console opens.
import {$, setText} from "./dom.js";

const SPAN_MS = 120000;
const GAP_MS = 8000; // Samples that are further apart leave a gap, because the page was hidden or offline.
const WIDTH = 600, HEIGHT = 100; // the chart's viewBox

/** @type {{fromMs: number, toMs: number, rate: number}[]} */
let intervals = [];
let previous = {timeMs: 0, accepted: 0};

/** @param {number} rate */
const formatRate = rate => rate.toLocaleString([], {maximumFractionDigits: rate < 10 ? 1 : 0});

/** Returns the top of the scale: 1, 2 or 5 times a power of ten. @param {number} peak */
function scaleFor(peak) {
    const unit = 10 ** Math.floor(Math.log10(Math.max(1, peak)));
    return unit * ([1, 2, 5].find(factor => unit * factor >= peak) || 10);
}

/** @param {number} timeMs The node's time. @param {number} accepted The calls since the node started. */
export function addCallSample(timeMs, accepted) {
    const elapsedMs = timeMs - previous.timeMs;
    // The total starts at 0 again when the node restarts.
    const isKnown = elapsedMs > 0 && elapsedMs <= GAP_MS && accepted >= previous.accepted;
    const rate = 1000 * (accepted - previous.accepted) / elapsedMs;

    intervals = intervals.filter(each => each.toMs > timeMs - SPAN_MS && each.toMs < timeMs);
    if (isKnown)
        intervals.push({fromMs: previous.timeMs, toMs: timeMs, rate});
    previous = {timeMs, accepted};

    const peak = Math.max(0, ...intervals.map(each => each.rate)), top = scaleFor(peak);
    const x = (/** @type {number} */ ms) => WIDTH * (1 - (timeMs - ms) / SPAN_MS);
    // An interval without calls gets a very short bar, which tells it apart from a gap.
    const bars = intervals.map(
        each => `M${x(each.fromMs) + 1} ${HEIGHT}v${-1 - (HEIGHT - 1) * each.rate / top}H${x(each.toMs)}V${HEIGHT}`);

    $("#chart path").setAttribute("d", bars.join(""));
    $("#chart svg").ariaLabel = `The peak of the last two minutes is ${formatRate(peak)} calls per second`;
    setText($("#chart-top"), top.toLocaleString());
    setText($("#rate"), isKnown ? formatRate(rate) : "–");
}
