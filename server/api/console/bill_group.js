// The calls of one company or department, below its rows on the Bill page.
import {$, element} from "./dom.js";
import {callsTable, downloadCalls, timeFormat} from "./statement_sheet.js";

/** Selects the calls without a label. An empty option would be dropped from the URL. */
export const NO_GROUP = ":";

const sheet = $("#bill-calls"), downloadButton = $("#bill-download-calls");

/** @param {string} group */
export const groupTitle = group => group === NO_GROUP ? "No label" : group;

export function hideGroupCalls() {
    sheet.hidden = downloadButton.hidden = true;
}

/** @param {import("./bill_minutes.js").Bill} bill Its rows have their calls. @param {string} fileName */
export function showGroupCalls(bill, fileName) {
    const calls = bill.rows.flatMap(({of, label, calls: own}) =>
        own.map(call => ({...call, type: "call", of, label, amount: call.minutes})));
    const named = calls.map(call => ({...call, label: [call.of, call.label].filter(Boolean).join(", ")}));
    const total = {...bill.total, type: "total", amount: bill.total.minutes,
                   calls: calls.filter(call => call.status !== "in_progress").length};

    sheet.hidden = downloadButton.hidden = calls.length === 0;
    sheet.replaceChildren(element("div", {className: "sheet"},
                                  callsTable("Calls", "minute", [...named, total], timeFormat())));
    downloadButton.onclick = () => downloadCalls(fileName, calls, bill.incomplete);
}
