// The state of a note: its value and its expiry time, or null if it does not exist.
import {nodeTimeMs, request} from "./api.js";
import {formatTime} from "./dom.js";

/** @typedef {{value: string, value_hex?: string, ends_ms?: number} | null} State */

const CLOCK_ERROR_MS = 1000; // of nodeTimeMs()
/** @type {Record<string, number>} */
const UNIT_MS = {h: 3600000, d: 86400000};

/** An empty value deletes a note. @param {string | undefined} value @param {number} [endsMs] @returns {State} */
export const stateOf = (value, endsMs) => value ? {value, ends_ms: endsMs} : null;

/** Returns true if a note in this state exists now. @param {State} state */
export const exists = state => Boolean(state) && (state.ends_ms || Infinity) > nodeTimeMs() + CLOCK_ERROR_MS;

/** @param {State} a @param {State} b */
export const isSameState = (a, b) => a && b ? a.value === b.value && a.ends_ms === b.ends_ms : a === b;

/** Returns true if the stored note is in this state, or has only expired. @param {State} stored @param {State} state */
export const isInState = (stored, state) => stored ? isSameState(stored, state) : !exists(state);

/** Returns the time at which a choice of EXPIRIES ends, or undefined for never. @param {string} [duration] */
export const expiryAfter = duration =>
    duration ? nodeTimeMs() + parseInt(duration) * UNIT_MS[duration.slice(-1)] : undefined;

/** @param {{ends_ms?: number}} state */
export const untilText = state => state.ends_ms ? `until ${formatTime(state.ends_ms)}` : "with no expiry";

/** @param {State} state */
export const stateText = state => `“${state.value}”, ${untilText(state)}`;

/**
 * Returns what the node knows about each of these keys: KeyDescription in openapi.json.
 * @param {string} name @param {{of?: string}[]} items
 * @returns {Promise<{key?: string, note?: import("./api.js").Note, written_ms?: number}[]>}
 */
export const describeKeys = (name, items) =>
    request("POST", "keys", {}, {name, keys: items.map(item => item.of || "")}).then(({keys}) => keys);

/**
 * Returns the stored notes that writes with these keys would replace.
 * @param {string} name @param {{of?: string}[]} items @returns {Promise<State[]>}
 */
export const readStates = (name, items) => describeKeys(name, items).then(keys => keys.map(key => key.note || null));
