// Elements, dialogs and messages that all views share. Data is inserted as text, never as markup.

const NOTICE_MS = 6000;
let noticeTimer = 0;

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

/** @param {number} ms */
export const formatTime = ms => new Date(ms).toLocaleString([], {dateStyle: "medium", timeStyle: "short"});

/** @param {import("./api.js").Item} item */
export const describe = item => item.of ? `${item.of} in ${item.name}` : item.name;

/** @param {string} text */
export function notify(text) {
    clearTimeout(noticeTimer);
    $("#notice").textContent = text;
    noticeTimer = setTimeout(() => $("#notice").replaceChildren(), NOTICE_MS);
}

/** Reports a successful write. @param {string} text @param {{status: string}} result */
export const notifyWritten = (text, result) =>
    notify(result.status === "FINAL" ? text : `${text} Not all nodes have confirmed this yet.`);

/** @param {Element} parent @param {unknown} error An Error, a message, or "" to clear it. */
export const showError = (parent, error) =>
    setText($(".error", parent), error instanceof Error ? error.message : String(error));

/**
 * Runs `action` when the form is submitted, one at a time, and shows its error. An action may outlast its dialog.
 * It then leaves the form alone, which may already be in use for another item.
 * @param {HTMLFormElement} form @param {() => Promise<void>} action @param {() => void} onSuccess
 */
export function onSubmit(form, action, onSuccess = () => {}) {
    /** @param {Event} event */
    const submit = async event => {
        event.preventDefault();
        if (form.getAttribute("aria-busy") === "true")
            return;
        form.setAttribute("aria-busy", "true");
        showError(form, "");
        try {
            await action();
            if (form.onsubmit === submit)
                onSuccess();
        } catch (error) {
            if (form.onsubmit === submit && form.offsetParent !== null) {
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
 * @param {HTMLDialogElement} dialog @param {() => Promise<void>} action
 */
export function openDialog(dialog, action) {
    const opener = $(":focus");

    showError(dialog, "");
    // The browser cannot return the focus to a row that was replaced while the dialog was open.
    dialog.onclose = () => {
        const buttons = [...document.querySelectorAll("li button")];
        if (opener && !opener.isConnected && !$("dialog[open]") && !$("#console :focus"))
            /** @type {HTMLElement} */ (buttons.find(each => each.ariaLabel === opener.ariaLabel) ||
                                        $("section:not([hidden]) h2")).focus();
    };
    $(".cancel", dialog).onclick = () => dialog.close();
    onSubmit($("form", dialog), () => action().finally(refresh), () => dialog.close());
    dialog.showModal();
}

/** Makes the current view load its data again. */
export const refresh = () => void dispatchEvent(new Event("refresh"));

/** @param {string} verb @param {string} noun @param {string} text @param {() => Promise<void>} action */
export function confirmAction(verb, noun, text, action) {
    $("#confirm-title").textContent = `${verb} ${noun}?`;
    $("#confirm-text").textContent = text;
    Object.assign($("#confirm-submit"), {textContent: verb, disabled: false});
    openDialog($("#confirm"), action);
}

/** Creates a row's button. @param {string} verb @param {import("./api.js").Item} item @param {() => void} onclick */
export const rowButton = (verb, item, onclick) =>
    element("button", {onclick, ariaLabel: `${verb} ${describe(item)}`, className: verb === "Delete" ? "danger" : ""},
            verb);

/** @param {HTMLSelectElement} select @param {string[][]} options Pairs of value and label. @param {string} value */
export function setOptions(select, options, value) {
    // Replacing the options would disturb a user who is choosing one.
    if (JSON.stringify([...select.options].map(each => each.value)) !== JSON.stringify(options.map(([each]) => each)))
        select.replaceChildren(...options.map(([each]) => new Option("", each)));
    [...select.options].forEach((option, i) => setText(option, options[i][1]));
    select.value = value;
}

/** The choices for the option `for`. */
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
export const focusRow = (section, index) =>
    ($(`li:nth-child(${index + 1}) button`, section) || $("h2", section)).focus();
