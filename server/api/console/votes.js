// The view of votes, and the dialog that closes one. Until a vote is closed, the node stores only a hash of its name.
import {list, may, request, session, writePath} from "./api.js";
import {$, confirmAction, element, notifyWritten, openDialog, plural, renderRows, setText, viewUrl} from "./dom.js";

/**
 * @typedef {{name: string | null, hash: string, closed: boolean, forgotten: boolean, voters: number,
 *            counters: string[], results: Map<string, number>}} Vote
 */

const COUNTERS_SHOWN = 6;
const PAGE_MS = 10000; // Each page makes the node scan voters, so a listing is reused this long for each of its pages.

const section = $("#votes-view");
const cached = {votes: /** @type {Vote[]} */ ([]), dueMs: 0, pages: 0};

/** @param {string} a @param {string} b */
export const naturalOrder = (a, b) => a.localeCompare(b, "en", {numeric: true});
/** @param {Vote} vote */
export const titleOf = vote => vote.name || `Vote for ${patternOf(vote) || countersText(vote)}`;

/** Returns what a vote's counters have in common, such as song-*, or "". @param {Vote} vote */
export function patternOf({counters}) {
    let [prefix] = /^.*[-._]/.exec(counters[0] || "") || [""];

    while (!counters.every(name => name.startsWith(prefix)))
        prefix = prefix.slice(0, -1);
    return prefix && `${prefix}*`;
}

/** Returns all votes, open ones first. A vote may be on several pages. @param {AbortSignal} signal */
export async function fetchVotes(signal) {
    /** @type {Map<string, Vote>} */
    const votes = new Map();
    let pages = 0;

    for await (const part of list("votes", {}, signal, () => pages++)) {
        const vote = votes.get(part.hash) || {...part, voters: 0, results: new Map()};

        for (const {counter, voters} of part.results)
            vote.results.set(counter, (vote.results.get(counter) || 0) + voters);
        votes.set(part.hash, {...vote, name: vote.name || part.name, closed: vote.closed || part.closed,
                              forgotten: vote.forgotten || part.forgotten, voters: vote.voters + part.voters,
                              counters: [...vote.results.keys()].sort(naturalOrder)});
    }
    Object.assign(cached, {pages, dueMs: performance.now() + pages * PAGE_MS});
    cached.votes = [...votes.values()].sort(
        (a, b) => Number(a.closed) - Number(b.closed) || naturalOrder(titleOf(a), titleOf(b)));
    return cached.votes;
}

/** Returns the number of requests that the last listing took. */
export const votePages = () => cached.pages;

/**
 * Returns the closed votes of these counters, and the counters that belong to no vote.
 * @param {string[]} names @param {AbortSignal} signal
 */
export async function votesOf(names, signal) {
    const votes = names.length === 0 || performance.now() < cached.dueMs ? cached.votes : await fetchVotes(signal);
    const members = (/** @type {Vote} */ vote) =>
        names.filter(name => name === vote.name || vote.counters.includes(name));
    const open = new Set(votes.filter(vote => !vote.closed).flatMap(members)), all = new Set(votes.flatMap(members));

    // The counters of a closed vote may take part in a later one.
    return {closed: votes.filter(vote => vote.closed && members(vote).some(name => !open.has(name))),
            others: names.filter(name => !all.has(name))};
}

/** Ends a vote that is counted without once=. The node knows only its counters. @param {string[]} counters */
export function confirmCloseCounters(counters) {
    confirmAction("Close", plural(counters.length, "counter"),
                  `Closing is permanent. ${countersText({counters})} will never count a call again, so the next vote ` +
                  "needs other counters. The totals stay. A candidate that has had no call yet stays open.", async () => {
        for (const name of counters) {
            const result = await request("DELETE", writePath("votes", name, "correct"), {all: true})
                .finally(() => cached.dueMs = 0);
            if (name === counters[counters.length - 1])
                notifyWritten(`Closed ${plural(counters.length, "counter")}.`, result);
        }
    });
}

/** @param {string} name @param {Vote} vote */
async function checkName(name, vote) {
    const named = await list("votes", {name}, new AbortController().signal).next();

    if (named.done || named.value.hash !== vote.hash)
        throw new Error(`Not closed: ${name} is ${named.done ? "not the name of this vote" : "another vote"}. ` +
                        "Enter the name exactly as it follows vote= in the dialplan.");
}

/** @param {Vote} vote */
function openClose(vote) {
    const field = $("#vote-name");

    setText($("#close-vote-text"), `Closing is permanent. This vote for ${countersText(vote)} will count no further ` +
                                   "voters, and its name can never be used again. The totals stay.");
    field.value = vote.name || "";
    field.parentElement.hidden = Boolean(vote.name);
    openDialog($("#close-vote"), async () => {
        const name = field.value.trim(), path = writePath("votes", name, "correct");

        if (!vote.name)
            await checkName(name, vote);
        cached.dueMs = 0;
        notifyWritten(`Closed the vote ${name}.`, await request("DELETE", path));
    });
}

/** @param {{counters: string[]}} vote */
const countersText = ({counters}) => counters.slice(0, COUNTERS_SHOWN).join(", ") +
    (counters.length > COUNTERS_SHOWN ? ` and ${(counters.length - COUNTERS_SHOWN).toLocaleString()} more` : "");

/** @param {Vote} vote */
function voteRow(vote) {
    const title = titleOf(vote);
    const mayClose = !vote.closed && (vote.name ? may("correct", vote.name) : session.token.correct.length > 0);
    const showResults = () => location.hash = viewUrl("vote", {id: vote.hash});

    return element(
        "li", {className: vote.closed ? "closed" : ""},
        element("div", {},
                element("p", {}, element("bdi", {className: "key"}, title), " ",
                        element("span", {className: "tag"}, vote.closed ? "Closed" : "Open")),
                element("small", {className: "voters"}), element("small", {}, countersText(vote))),
        element("button", {onclick: showResults, ariaLabel: `Results of ${title}`}, "Results"),
        mayClose ? element("button", {className: "danger", ariaLabel: `Close ${title}`,
                                      onclick: () => openClose(vote)}, "Close") : "");
}

/** @param {AbortSignal} signal */
export async function loadVotes(signal) {
    const votes = await fetchVotes(signal);

    // The numbers of voters are updated in place, so that they do not disturb a click or the focus.
    renderRows(section, votes.map(vote => ({...vote, voters: 0})), voteRow);
    section.querySelectorAll(".voters").forEach((/** @type {Element} */ each, /** @type {number} */ i) =>
        setText(each, votes[i].voters > 0 ? plural(votes[i].voters, "voter") : ""));
    setText($(".summary", section), votes.length > 0 ? ""
        : "There are no votes that you may see. A vote appears with its first voter, if the dialplan counts with " +
          "once=. To see any other vote, search Counters for its prefix, such as song-*.");
}
