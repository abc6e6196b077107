// The bar chart of the history page. It is one stop for the Tab key, and the arrow keys move between its bars.
import {$, element, setText} from "./dom.js";

/**
 * @typedef {object} Bar
 * @property {import("./history_series.js").Point} point
 * @property {number} value
 * @property {string} tick A short label for the axis.
 * @property {string} title The hour or day.
 * @property {string} text Its numbers, in words.
 * @property {string} link The page that shows its hours, or "".
 */

const TICKS_MAX = 7;

const plot = $("#history-plot");
/** @type {Bar[]} */
let bars = [];

/** Returns a round top of the scale, whose half is a whole number. @param {number} highest */
function scaleFor(highest) {
    const unit = 10 ** Math.floor(Math.log10(Math.max(1, highest)));
    return unit * ([1, 2, 4, 6, 8].find(factor => unit * factor >= Math.max(2, highest)) || 10);
}

/** @param {string} className @param {Record<string, number>} shares CSS properties, as fractions of the bar's box. */
function box(className, shares) {
    const result = element("span", {className});

    for (const [property, share] of Object.entries(shares))
        result.style.setProperty(property, `${100 * share}%`);
    return result;
}

/** @param {number} index */
function select(index) {
    const {title, text, link} = bars[index];

    [...plot.children].forEach((each, i) => Object.assign(each, {tabIndex: i === index ? 0 : -1,
                                                                 ariaSelected: String(i === index)}));
    setText($("#history-readout strong"), title);
    setText($("#history-readout span"), text);
    Object.assign($("#history-readout a"), {href: link, hidden: !link});
}

/** @param {Bar} bar @param {number} index @param {number} top @param {number | undefined} max */
function column({point, value, title, text}, index, top, max) {
    const lengthMs = point.endMs - point.startMs, isKnown = point.coverage !== "none";
    const gaps = isKnown ? point.gaps : [{since_ms: point.startMs, until_ms: point.endMs}];
    const result = element(
        "div", {ariaLabel: `${title}: ${text}`, onfocus: () => select(index)},
        ...gaps.map(gap => box("gap", {left: (gap.since_ms - point.startMs) / lengthMs,
                                       width: (gap.until_ms - gap.since_ms) / lengthMs})),
        isKnown ? box(point.full ? "bar full" : "bar", {height: Math.max(0, value) / top}) : "",
        isKnown && max ? box("max", {bottom: max / top}) : "");

    result.setAttribute("role", "option");
    return result;
}

/** @param {Bar[]} shown At least one. */
export function drawChart(shown) {
    const top = scaleFor(Math.max(...shown.map(bar => Math.max(bar.value, bar.point.max || 0))));
    const step = Math.ceil(shown.length / TICKS_MAX);
    // An interval without calls has no maximum of its own, and continues its neighbor's.
    let max = shown.map(bar => bar.point.max).find(Boolean);

    bars = shown;
    plot.replaceChildren(...bars.map((bar, i) => column(bar, i, top, max = bar.point.max || max)));
    $("#history-scale").replaceChildren(...[top, top / 2, 0].map(
        value => element("span", {}, value.toLocaleString([], {notation: "compact"}))));
    $("#history-ticks").replaceChildren(...bars.map(
        (bar, i) => element("span", {}, i % step === Math.floor(step / 2) ? bar.tick : "")));
    // The busiest bar is selected first.
    select(bars.reduce((best, {point, value}, i) =>
        ((point.full_seconds || 0) - (bars[best].point.full_seconds || 0) || value - bars[best].value) >= 0 ? i : best,
    0));
}

plot.onkeydown = (/** @type {KeyboardEvent} */ event) => {
    const index = [...plot.children].indexOf(event.target);
    /** @type {Record<string, number>} */
    const targets = {ArrowLeft: index - 1, ArrowRight: index + 1, Home: 0, End: bars.length - 1};

    if (event.altKey || event.ctrlKey || event.metaKey)
        return;
    if (event.key === "Enter" && bars[index].link)
        location.hash = bars[index].link;
    if (event.key in targets) {
        event.preventDefault();
        plot.children[Math.max(0, Math.min(bars.length - 1, targets[event.key]))].focus();
    }
};
