// Elements, dialogs and messages that all views share. Data is inserted as text, never as markup.
import {mayHistory, nodeZone, sentence} from "./api.js";

const NOTICE_MS = 6000, UNDO_MS = 30000, READING_MS = 750;
let noticeTimer = 0, undoTimer = 0;
/** The toast's message that Undo belongs to, and a later one, which hides both while it is shown. */
const toast = {undoable: "", latest: ""};

// Firefox before 119 does not reflect these properties in attributes, on which styles and screen readers depend.
for (const property of ["role", "ariaCurrent", "ariaHidden", "ariaLabel", "ariaSelected"]) {
    const attribute = property.replace("aria", "aria-").toLowerCase();

    if (!(property in Element.prototype))
        Object.defineProperty(Element.prototype, property, {
            get() {
                return this.getAttribute(attribute);
            },
            /** @param {string | null} value */
            set(value) {
                if (value === null)
                    this.removeAttribute(attribute);
                else
                    this.setAttribute(attribute, value);
            },
        });
}

/** @param {string} selector @param {ParentNode} parent @returns {any} */
export const $ = (selector, parent = document) => parent.querySelector(selector);

/** @param {string} tag @param {object} properties @param {(Node | string)[]} children */
export function element(tag, properties, ...children) {
    const result = Object.assign(document.createElement(tag), properties);
    result.append(...children);
    return result;
}

/**
 * Assigns only a changed text, because a screen reader announces each assignment.
 * @param {Node} node @param {string} text
 */
export function setText(node, text) {
    if (node.textContent !== text)
        node.textContent = text;
}

/** @param {number} count @param {string} noun */
export const plural = (count, noun) => `${count.toLocaleString()} ${noun}${count === 1 ? "" : "s"}`;

/** @param {number} ms @param {"short" | "medium"} timeStyle With medium, the time has seconds. */
export const formatTime = (ms, timeStyle = "short") =>
    new Date(ms).toLocaleString([], {dateStyle: "medium", timeStyle, timeZone: nodeZone()});

/** @param {number} ms */
export function formatSpan(ms) {
    const seconds = Math.round(ms / 1000);

    return seconds < 120 ? plural(seconds, "second") : seconds < 7200 ? plural(Math.round(seconds / 60), "minute")
        : plural(Math.round(seconds / 3600), "hour");
}

/** Puts a period such as per=day, for=90m or none into words. @param {string} period */
export function periodText(period) {
    /** @type {Record<string, string>} */
    const units = {s: "second", m: "minute", h: "hour", d: "day"};
    const [, count, unit] = /^for=(\d+)([smhd])$/.exec(period) || [];

    if (unit)
        return `in ${plural(Number(count), units[unit])}`;
    return period === "none" ? "in total" : period.replace("=", " ");
}

/** @param {import("./api.js").Item} item */
export const describe = item => item.of ? `${item.of} in ${item.name}` : item.name;

/** @param {Partial<typeof toast>} lines */
function showToast(lines) {
    const {undoable, latest} = Object.assign(toast, lines), text = latest || undoable;

    $("#toast").hidden = text === "";
    $("#toast").classList.toggle("undoable", latest === "");
    $("#notice").textContent = text;
}

export function withdrawUndo() {
    clearTimeout(undoTimer);
    $("#undo").hidden = true;
    showToast({undoable: ""});
}

/**
 * Shows a message that reports no change, so Undo and its message return afterwards.
 * @param {string} text "" removes all of them. @param {number} durationMs
 */
export function notify(text, durationMs = NOTICE_MS) {
    clearTimeout(noticeTimer);
    showToast({latest: text});
    if (text === "")
        withdrawUndo();
    noticeTimer = setTimeout(() => showToast({latest: ""}), durationMs);
}

/**
 * Adds the button Undo to the message that has just been shown. In a warning, it stays as long as the warning.
 * @param {() => Promise<void>} undo @param {number} durationMs
 */
export function offerUndo(undo, durationMs = UNDO_MS) {
    const button = $("#undo"), isInToast = toast.latest !== "" || $("#warning").hidden;

    clearTimeout(undoTimer);
    showToast({undoable: toast.latest, latest: ""});
    if (isInToast)
        undoTimer = setTimeout(withdrawUndo, durationMs);
    $(isInToast ? "#notice" : "#warning p").after(button);
    button.hidden = false;
    // The button stays after a failure, so that the user can retry.
    onClick(button, () => undo().catch(error => {
        notify("");
        warn(error.message);
        offerUndo(undo, durationMs);
    }).finally(refresh));
}

/** Shows a message until it is dismissed, or until the next write succeeds. @param {string} text "" for none. */
export function warn(text) {
    if ($("#warning #undo"))
        withdrawUndo();
    $("#warning").hidden = text === "";
    setText($("#warning p"), text);
}

/**
 * Reports a successful write, with the node's warnings.
 * @param {string} text @param {{status: string, found?: boolean, warnings?: {message: string}[]}} result
 * @param {string} notFound Replaces `text` if a deletion found nothing.
 */
export function notifyWritten(text, {status, found, warnings = []}, notFound = "") {
    const outcome = found === false ? notFound
        : status === "FINAL" ? text : `${text} Not all nodes have confirmed this yet.`;
    const needsAttention = found === false || warnings.length > 0;

    withdrawUndo();
    notify(needsAttention ? "" : outcome);
    warn(needsAttention ? [outcome, ...warnings.map(warning => sentence(warning.message))].join("\n") : "");
}

/** Returns the options in a URL such as #history?name=trunk. @returns {Record<string, string>} */
export const urlOptions = () => Object.fromEntries(new URLSearchParams(location.hash.replace(/^[^?]*/, "")));

/** @param {string} view @param {Record<string, string | number | undefined>} options */
export const viewUrl = (view, options) => `#${view}?` + new URLSearchParams(
    Object.entries(options).filter(([, value]) => value).map(([name, value]) => [name, String(value)]));

/** @param {Record<string, string | number | undefined>} options */
export const historyUrl = options => viewUrl("history", options);

/**
 * Makes `content` a link to an item's history, if the token may see that.
 * @param {import("./api.js").Item & {kind: string, period?: string}} item @param {Node | string} content
 */
export const historyLink = (item, content) => mayHistory(item.name)
    ? element("a", {href: historyUrl(item), title: "Show history"}, content) : content;

/** Returns a link to the page of a quota's key. @param {string} of @param {Record<string, string>} statement */
export const phoneLink = (of, statement = {}) => element("a", {href: viewUrl("phone", {of, ...statement})}, of);

/** @param {Element} parent @param {unknown} error An Error, a message, or "" to clear it. */
export const showError = (parent, error) =>
    setText($(".error", parent), error instanceof Error ? error.message : String(error));

/**
 * Runs `action` when the form is submitted, one at a time, and shows its error. An action may outlast its dialog.
 * It then leaves the form alone, which may already be in use for another item. An action that returns false has not
 * finished, because it has asked a question.
 *
 * Submitting again may confirm a question or a conflict, so the form then pauses, unless the user changes it.
 * @param {HTMLFormElement} form @param {() => Promise<void | false>} action @param {() => void} onSuccess
 */
export function onSubmit(form, action, onSuccess = () => {}) {
    let pauseTimer = 0;
    const resume = () => form.classList.remove("paused");
    const pause = () => {
        clearTimeout(pauseTimer);
        pauseTimer = setTimeout(resume, READING_MS);
        form.classList.add("paused");
    };
    /** @param {Event} event */
    const submit = async event => {
        event.preventDefault();
        if (form.getAttribute("aria-busy") === "true")
            return;
        if (form.classList.contains("paused"))
            return pause(); // Enter may be held down.
        form.setAttribute("aria-busy", "true");
        showError(form, "");
        try {
            const isFinished = await action() !== false;

            if (form.onsubmit === submit)
                (isFinished ? onSuccess : pause)();
        } catch (error) {
            if (form.onsubmit === submit && form.offsetParent !== null) {
                pause();
                showError(form, error);
                $(".error", form).scrollIntoView({block: "nearest"});
            } else if (error instanceof Error) {
                notify(error.message);
            }
        }
        if (form.onsubmit === submit)
            form.removeAttribute("aria-busy");
    };

    form.removeAttribute("aria-busy");
    resume();
    form.oninput = resume;
    form.onsubmit = submit;
}

/**
 * Runs `action` on a click, one at a time, and reports its error.
 * @param {HTMLElement} button @param {() => Promise<void>} action
 */
export function onClick(button, action) {
    button.onclick = () => {
        if (button.hasAttribute("aria-busy"))
            return;
        button.setAttribute("aria-busy", "true");
        action().catch(error => notify(error.message)).finally(() => button.removeAttribute("aria-busy"));
    };
}

/**
 * Opens a dialog, which closes when its action succeeds. The view is refreshed after any outcome.
 * @param {HTMLDialogElement} dialog @param {() => Promise<void | false>} action
 */
export function openDialog(dialog, action) {
    const opener = $(":focus");

    showError(dialog, "");
    // The browser cannot return the focus to a button that was replaced or hidden while the dialog was open.
    dialog.onclose = () => {
        const buttons = [...document.querySelectorAll("li button")];
        if (opener && opener.offsetParent === null && !$("dialog[open]") && !$("#console :focus"))
            /** @type {HTMLElement} */ (buttons.find(each => each.ariaLabel && each.ariaLabel === opener.ariaLabel) ||
                                        $("section:not([hidden]) h2")).focus();
    };
    $(".cancel", dialog).onclick = () => dialog.close();
    onSubmit($("form", dialog), () => action().finally(refresh), () => dialog.close());
    dialog.showModal();
}

/**
 * Prepares a dialog for questions, and returns a function that asks one. That function returns true if there is no
 * question, or if the user has seen it and submitted the unchanged form again.
 * @param {HTMLDialogElement} dialog @param {string} verb The label of its button.
 * @returns {(question: string) => boolean}
 */
export function questionsOf(dialog, verb) {
    /** @param {string} question */
    const show = question => {
        setText($(".question", dialog), question);
        setText($(".primary", dialog), question ? `${verb} anyway` : verb);
    };
    const clear = dialog.oninput = () => show("");

    clear();
    return question => {
        const isAnswered = question === "" || question === $(".question", dialog).textContent;

        // The dialog may have been opened for another item meanwhile.
        if (!isAnswered && (dialog.oninput !== clear || !dialog.open))
            throw new Error(`Not saved. ${question}`);
        if (dialog.oninput === clear)
            show(question);
        return isAnswered;
    };
}

/** Makes the current view load its data again. */
export const refresh = () => void dispatchEvent(new Event("refresh"));

/**
 * @param {string} verb @param {string} noun @param {string} text @param {() => Promise<void>} action
 * @param {Node} [details] Shown above the text.
 */
export function confirmAction(verb, noun, text, action, details) {
    $("#confirm-title").textContent = `${verb} ${noun}?`;
    $("#confirm-details").replaceChildren(...details ? [details] : []);
    $("#confirm").classList.remove("has-sheet");
    $("#confirm-text").textContent = text;
    Object.assign($("#confirm-submit"), {textContent: verb, disabled: false});
    openDialog($("#confirm"), action);
}

/**
 * Creates a row's button.
 * @param {string} verb @param {import("./api.js").Item} item @param {() => void} onclick
 * @param {string} detail Ends the label for screen readers, to distinguish the rows of one item.
 */
export const rowButton = (verb, item, onclick, detail = "") => element(
    "button",
    {onclick, ariaLabel: `${verb} ${describe(item)} ${detail}`.trim(), className: verb === "Delete" ? "danger" : ""},
    verb);

/** @param {HTMLSelectElement} select @param {string[][]} options Pairs of value and label. @param {string} value */
export function setOptions(select, options, value) {
    // Replacing the options would disturb a user who is choosing one.
    if (JSON.stringify([...select.options].map(each => each.value)) !== JSON.stringify(options.map(([each]) => each)))
        select.replaceChildren(...options.map(([each]) => new Option("", each)));
    [...select.options].forEach((option, i) => setText(option, options[i][1]));
    select.value = value;
}

/** The choices for a note's expiry. */
export const EXPIRIES = [["", "Never"], ["1h", "In 1 hour"], ["8h", "In 8 hours"], ["1d", "In 1 day"],
                         ["7d", "In 7 days"], ["30d", "In 30 days"], ["365d", "In 1 year"]];

/**
 * Shows one row for each item. Unchanged rows stay in place, so that an update does not disturb a click or the focus.
 * @template T
 * @param {HTMLElement} section @param {T[]} items @param {(item: T) => HTMLElement} createRow
 */
export function renderRows(section, items, createRow) {
    /** @type {HTMLElement} */
    const list = $("ul", section);
    const rows = /** @type {HTMLElement[]} */ ([...list.children]);
    const focused = rows.findIndex(row => row.contains(document.activeElement));
    const existing = new Map(rows.map(row => [row.dataset.item, row]));
    const wanted = new Set(items.map(item => {
        const json = JSON.stringify(item), row = existing.get(json) || createRow(item);
        row.dataset.item = json;
        return row;
    }));

    rows.filter(row => !wanted.has(row)).forEach(row => row.remove());
    let next = list.firstElementChild;
    for (const row of wanted)
        if (row === next)
            next = row.nextElementSibling;
        else
            list.insertBefore(row, next);
    if (focused >= 0 && !list.contains(document.activeElement))
        focusRow(section, Math.min(focused, wanted.size - 1));
}

/** @param {HTMLElement} section @param {number} index */
export function focusRow(section, index) {
    const row = `li:nth-child(${index + 1})`;

    ($(`${row} button`, section) || $(`${row} a`, section) || $("h2", section.closest("section"))).focus();
}
