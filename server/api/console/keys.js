// Asks the node how it reads texts as keys. Only the node knows the rules for phone numbers, and its country.
import {batches, request} from "./api.js";

/** @typedef {{kind: string, of: string, key: string, problem?: string}} KeyInfo As returned by POST /v1/keys. */

const TEXT_MAX = 512; // The longest key has 128 bytes, each of which may be escaped as \xNN.
/** @type {KeyInfo} */
const UNUSABLE = {kind: "invalid", of: "", key: "", problem: "is too long, or has a control character"};

/** @type {Map<string, KeyInfo>} A list is parsed again whenever the user changes a choice. */
let cache = new Map();

export function clearKeyCache() {
    cache = new Map();
}

/**
 * Returns a function that describes each of the texts.
 * @param {string[]} texts @param {AbortSignal} [signal]
 */
export async function describeKeys(texts, signal) {
    const known = cache;
    const missing = texts.filter(text => !known.has(text) && text.length <= TEXT_MAX && !text.includes("\0"));

    for (const keys of batches([...new Set(missing)])) {
        if (signal && signal.aborted)
            throw new Error("The preview was cancelled.");
        const response = await request("POST", "keys", {}, {keys});
        keys.forEach((text, i) => known.set(text, response.keys[i]));
    }
    return (/** @type {string} */ text) => known.get(text) || UNUSABLE;
}
