// The overview page: polls api/now once a second and renders it. An event stream would tie up one of a browser's six
// connections per host, and many proxies buffer streams. Strings from the node are inserted as text, never as markup.
// Targets browsers from 2016, which many 2018 televisions have: no async, object spread or append().
"use strict";

const ASK_MS = 1000;
const LOST_MS = 5000; // time without a response after which the connection counts as lost
const UPGRADED = 10; // consecutive responses from another version that trigger a reload
const SVG = "http://www.w3.org/2000/svg";
const LEAST = 22; // minimum font size of a total, in pixels

const at = id => document.getElementById(id);
const figure = number => number.toLocaleString();

// Creates an element whose children are `parts`, each an element or a string.
function make(name, className, parts) {
    const element = document.createElement(name);
    element.className = className;
    parts.forEach(part => element.appendChild(typeof part === "string" ? document.createTextNode(part) : part));
    return element;
}

function fill(element, children) {
    element.textContent = "";
    children.forEach(child => element.appendChild(child));
}

const all = (element, selector) => Array.from(element.querySelectorAll(selector));

// Sets the text only if it has changed, because a screen reader announces every assignment.
function say(id, text) {
    if (at(id).textContent !== text)
        at(id).textContent = text;
}

/* ---- counters ---- */

function card(name) {
    const svg = document.createElementNS(SVG, "svg");
    svg.setAttribute("class", "bar");
    svg.setAttribute("viewBox", "0 0 100 1");
    svg.setAttribute("preserveAspectRatio", "none");
    svg.setAttribute("aria-hidden", "true");
    svg.appendChild(document.createElementNS(SVG, "path"));
    return make("div", "counter", [make("dt", "name", [name]), make("dd", "", [make("span", "total", []), svg])]);
}

const nameSize = size => Math.max(13, 0.3 * size);

// Estimates a card's height in pixels when its total has font size `size`. The name may wrap onto several lines.
function cardHeight(size, width, letters) {
    const name = nameSize(size);
    const lines = Math.ceil(letters * 0.65 * name / (width - 0.4 * size));
    return 1.6 * size + 1.2 * name * lines;
}

// Returns the column count that allows the largest totals, and their font size in pixels. If the cards do not fit at a
// readable size, the page scrolls. `digits` and `letters` are the lengths of the longest total and the longest name.
// `width` and `height` are the area available for the cards, including the gaps between them.
function arrange(count, digits, letters, width, height) {
    const GAP = 8;
    let best = {columns: 1, size: 0};
    for (let columns = 1; columns <= count; columns++) {
        const cardWidth = width / columns - GAP;
        const room = height / Math.ceil(count / columns) - GAP;
        let size = cardWidth / (0.68 * digits + 0.4);
        if (size < LEAST && columns > 1)
            break;
        while (size > LEAST && cardHeight(size, cardWidth, letters) > room)
            size *= 0.95;
        if (size > best.size || best.size <= LEAST)
            best = {columns, size};
    }
    return best;
}

function setSize(list, size) {
    list.style.setProperty("--size", `${size}px`);
    list.style.setProperty("--name", `${nameSize(size)}px`);
}

function fit() {
    const list = at("counters");
    if (list.children.length === 0)
        return;
    const longest = (what, least) =>
        Math.max(least, ...all(list, what).map(element => element.textContent.length));
    const page = document.documentElement;
    const others = document.body.offsetHeight - list.offsetHeight;
    let {columns, size} = arrange(list.children.length, longest(".total", 4), longest(".name", 1),
                                  list.clientWidth, page.clientHeight - others);
    list.style.setProperty("--columns", columns);
    setSize(list, size);
    // arrange() underestimates names with wide letters, so shrink until the page fits.
    while (size > LEAST && page.scrollHeight > page.clientHeight) {
        size *= 0.95;
        setSize(list, size);
    }
}

function showCounters(counters) {
    const list = at("counters");
    const names = all(list, ".name").map(element => element.textContent);
    const most = Math.max(1, ...counters.map(counter => counter.total));
    if (names.join() !== counters.map(counter => counter.name).join())
        fill(list, counters.map(counter => card(counter.name)));
    counters.forEach(({total}, i) => {
        list.children[i].querySelector(".total").textContent = figure(total);
        list.children[i].querySelector("path").setAttribute("d", `M0 0H${100 * Math.max(0, total) / most}V1H0`);
    });
}

/* ---- call rates ---- */

// Draws a bar chart. An unknown period (null) gets no bar; a period with no calls gets a very short one.
function showCalls(id, calls) {
    const known = calls.filter(number => number !== null);
    const most = Math.max(1, ...known);
    const width = 600 / calls.length;
    const bar = (number, i) =>
        number === null ? "" : `M${i * width} 100v${-2 - 93 * number / most}h${0.85 * width}V100`;
    at(id).setAttribute("d", calls.map(bar).join(""));
    at(id + "-most").textContent = known.length > 0 ? figure(Math.max(...known)) : "?";
}

/* ---- node status ---- */

function stateOf(now) {
    const words = {"ok": "OK", "attention": "Attention", "not ok": "Not OK"};
    const peers = now.peers.count > 0 ? `, ${now.peers.connected} of ${now.peers.count} peers connected` : "";
    return words[now.verdict] + peers;
}

function problem(one) {
    return make("li", one.severity === "not ok" ? "bad" : "", [one.what, make("small", "", [one.do])]);
}

function show(now) {
    document.body.classList.remove("lost");
    document.title = now.node ? `${now.node} - Tally` : "Tally";
    say("node", now.node || "Tally");
    say("state", stateOf(now));
    at("state").dataset.verdict = now.verdict;
    at("open").textContent = `, ${figure(now.calls.open)} ${now.calls.open === 1 ? "call" : "calls"} open`;
    fill(at("problems"), now.problems.map(problem));
    at("more").hidden = !now.more;
    at("none").hidden = now.counters.length > 0;
    showCounters(now.counters);
    showCalls("hour", now.calls.hour);
    showCalls("day", now.calls.day);
    fit();
}

function lose() {
    if (document.body.classList.contains("lost"))
        return;
    document.body.classList.add("lost");
    say("state", `No connection to the node since ${new Date().toLocaleTimeString()}: trying again`);
    at("state").dataset.verdict = "not ok";
    at("open").textContent = "";
    fit();
}

/* ---- polling ---- */

let shown = ""; // body of the response that is currently displayed
let heard = 0; // when the last response arrived, in ms since the page was opened
let version = ""; // Tally version of the node that served this script
let others = 0; // consecutive responses from another version

// Returns null if the response is not the node's JSON, such as a proxy's login page.
function parse(answer) {
    try {
        return JSON.parse(answer);
    } catch (error) {
        return null;
    }
}

// Reloads the page after the node is upgraded, to fetch the new script. Waits for UPGRADED responses in a row, because
// old and new nodes behind one proxy alternate during a rolling upgrade.
function follow(now) {
    version = version || now.version;
    others = now.version === version ? 0 : others + 1;
    if (others === UPGRADED)
        location.reload();
}

function take(answer, now) {
    heard = performance.now();
    follow(now);
    if (answer === shown)
        return;
    show(now);
    shown = answer;
}

function ask() {
    const request = new XMLHttpRequest();
    request.open("GET", "api/now");
    request.timeout = LOST_MS;
    request.onloadend = () => {
        const now = request.status === 200 ? parse(request.responseText) : null;
        setTimeout(ask, ASK_MS);
        if (now !== null)
            take(request.responseText, now);
        else if (performance.now() - heard >= LOST_MS) {
            shown = "";
            lose();
        }
    };
    request.send();
}

// If the script fails before anything is rendered, as in a browser that is too old, show the browser requirements.
addEventListener("error", () => at("silent").hidden = shown !== "");
addEventListener("resize", fit);
at("silent").hidden = true;
ask();
