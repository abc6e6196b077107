// The results of one vote, as in #vote?id=HASH. They are its voters, whom the node keeps for each vote. A counter's
// total is not a result: it also includes earlier votes and corrections.
/* global shares */
import {updateTotals} from "./counters.js";
import {$, element, historyLink, plural, renderRows, setText, urlOptions} from "./dom.js";
import {POLL_MS} from "./status.js";
import {fetchVotes, naturalOrder, patternOf, titleOf, votePages} from "./votes.js";

/** @typedef {import("./votes.js").Vote} Vote */

const ROWS_MAX = 500;

const section = $("#vote-view");
/** The vote that is shown, and when its voters are counted again. */
const shown = {id: "", dueMs: 0};

/** @param {{name: string, voters: number, share: number, bar: number, total?: string}} result */
const resultRow = ({name, voters, share, bar, total}) => element("li", {}, element(
    "div", {},
    element("p", {className: "usage"}, element("bdi", {className: "key"}, historyLink({kind: "counter", name}, name)),
            element("span", {className: "total"}, voters.toLocaleString()),
            element("span", {className: "share"},
                    share.toLocaleString([], {style: "percent", minimumFractionDigits: 1}))),
    element("progress", {value: bar, ariaHidden: "true"}),
    total === undefined ? "" : element("small", {}, `Lifetime total: ${total}`)));

/** Returns the counters that have voters, the leader first. @param {Vote} vote */
async function resultsOf(vote) {
    const ranked = [...vote.results].sort(([a, ofA], [b, ofB]) => ofB - ofA || naturalOrder(a, b));
    const fractions = shares(ranked.map(([, voters]) => voters), 1), listed = ranked.slice(0, ROWS_MAX);
    const totals = new Map((await updateTotals(listed.map(([name]) => ({name, total: 0}))))
        .map(({name, total}) => [name, BigInt(total)]));

    return listed.map(([name, voters], i) => {
        const total = totals.get(name), differs = total !== undefined && total !== BigInt(voters);
        return {name, voters, share: fractions[i], bar: voters / ranked[0][1],
                total: differs ? total.toLocaleString() : undefined};
    });
}

/** @param {Vote} vote @param {{total?: string}[]} results */
function summaryOf(vote, results) {
    if (vote.forgotten)
        return "The voters of this vote were deleted, and its results with them. Its counters still have their " +
            "lifetime totals, which include other votes and corrections.";
    return [`${plural(vote.voters, "voter")}.`,
            vote.results.size > ROWS_MAX && `The first ${ROWS_MAX} candidates are shown.`,
            results.some(result => result.total !== undefined) &&
                "A lifetime total also has other votes, corrections such as removed test votes, and the latest calls.",
    ].filter(Boolean).join(" ");
}

/** Leads to Counters, with a search that probably finds the vote's counters. @param {Vote} vote */
function linkTotals(vote) {
    const search = patternOf(vote);

    $("#vote-totals").onclick = () => void ($("#counters-view input").value = search);
}

/**
 * Counting takes a request for each 16,000 voters, and is repeated that much less often.
 * @param {AbortSignal} signal @param {boolean} isPoll
 */
export async function loadVoteResults(signal, isPoll) {
    const {id} = urlOptions();

    if (isPoll && id === shown.id && performance.now() < shown.dueMs)
        return;
    const vote = (await fetchVotes(signal)).find(each => each.hash === id);
    if (!vote)
        throw new Error("There is no such vote, or your token may not read it.");
    const results = await resultsOf(vote);

    signal.throwIfAborted();
    setText($("h2", section), titleOf(vote));
    setText($("#vote-state"), vote.closed ? "Closed" : "Open");
    section.classList.toggle("closed", vote.closed);
    renderRows(section, results, resultRow);
    setText($(".summary", section), summaryOf(vote, results));
    linkTotals(vote);
    // The button that led here is no longer shown, so it cannot keep the focus.
    if (!isPoll && !$(":focus", section))
        $("h2", section).focus();
    Object.assign(shown, {id, dueMs: performance.now() + (votePages() - 1) * POLL_MS});
}
