"""Benchmarks for the list of phones: the cost of a page must not depend on their number, and the console must sort and
filter them at once."""

import contextlib
import time

from figures import Series
from processes import Failed
from rivals import Tally
from support import browser
from support.api_client import Program
from support.harness import call, eventually, free_port
from support.http_api import api_settings, token, wait_serving

PAGE, FIRST_PHONE = 100, 1000
ROUTES = "abroad", "local", "mobile"
# Clicks each column's title twice, or enters each filter. Returns the longest time until the next frame has been drawn,
# in milliseconds, and the number of different results.
SLOWEST_RESPONSE = """
    const [filters] = arguments, section = document.querySelector("section:not([hidden])");
    const field = section.querySelector("input[type=search]"), titles = () => section.querySelectorAll(".sort");
    const enter = text => Object.assign(field, {value: text}).dispatchEvent(new Event("input"));
    const actions = filters.length > 0 ? filters.map(text => () => enter(text))
        : [...titles()].flatMap((_, i) => Array(2).fill(() => titles()[i].click()));
    return (async () => {
        const results = new Set();
        let slowest = 0;
        for (const action of actions) {
            const began = performance.now();
            action();
            await new Promise(resolve => requestAnimationFrame(() => setTimeout(resolve)));
            slowest = Math.max(slowest, performance.now() - began);
            results.add(section.querySelector("ul, tbody").textContent);
        }
        return [slowest, results.size];
    })();"""


def add_phone(program: Program, phone: str) -> None:
    requests = [{"do": "count", "counter": name, "of": phone, "per": "month", "max": 500, "id": phone}
                for name in ("minutes", "outbound")]
    requests += [{"do": "allowance", "name": "minutes", "phone": phone, "max": 60, "force": True},
                 {"do": "check-out", "phone": phone, "id": "first"}]
    for request in requests:
        program.begin(request)
    responses = [program.answer()[1] for _ in requests]
    if any("error" in response for response in responses):
        raise Failed(f"cannot add a phone: {responses}")


def cpu_per_page(phones: int, pages: int, rounds: int) -> Series:
    """Return the node's CPU time for a page in ms, averaged over all positions in the list."""
    series = Series()
    with Tally() as node, Program(f"{node.state}/ipc/control") as program:
        for number in range(phones):
            add_phone(program, str(FIRST_PHONE + number))
        for _ in range(rounds):
            before, page = node.cpu(), {}
            for _ in range(pages):
                page = program.ask({"do": "phones", "only": "rules", "limit": PAGE, "after": page.get("last", "")})
                if len(page["phones"]) != PAGE:
                    raise Failed(f"a page has {len(page['phones'])} phones")
            series.add((node.cpu() - before) / pages * 1000)
    return series


def add_labelled_phones(node: Tally, phones: int) -> None:
    with Program(f"{node.state}/ipc/control") as program:
        for number in range(phones):
            phone = f"{'ab'[number % 2]}-{FIRST_PHONE + number}"
            minutes, route = 1 + number * 37 % 400, ROUTES[number % len(ROUTES)]
            call(node, "count", ("minutes", f"of={phone}", "per=month", "soft-max=500", f"by={minutes}",
                                 f"call-details={60 * minutes}//[{route}]1.{number}"))
            response = program.ask({"do": "remember", "name": "phone-labels", "of": phone,
                                    "value": f"Room {number * 7 % phones}"})
            if "error" in response:
                raise Failed(f"cannot label a phone: {response}")


def response_times(phones: int, rounds: int) -> dict[str, Series]:
    """Returns the slowest response of each round in ms, by page and action."""
    port, node, times = free_port(), Tally(), {}
    node.write_conf(scripts=api_settings(port, token("console", read="*", history="*")))
    with node, contextlib.closing(browser.Browser()) as window:
        wait_serving(port)
        add_labelled_phones(node, phones)
        window.resize(*browser.DESKTOP)
        window.open(f"http://127.0.0.1:{port}/#token=secret-of-console")
        for page, fragment in ("Phones", "phones"), ("Bill", time.strftime("bill?month=%Y-%m")):
            window.run("location.hash = arguments[0]", fragment)
            titles = f"#{page.lower()}-view:not([hidden], .loading) .sort"
            eventually(lambda titles=titles: window.run("return document.querySelector(arguments[0]) !== null", titles),
                       60, f"{page} is loaded")
            for action, filters in ("sort", []), ("filter", ["b-", "room", "room 1", "11", ""]):
                for _ in range(rounds):
                    slowest, results = window.run(SLOWEST_RESPONSE, filters)
                    if results < 4:
                        raise Failed(f"{page} does not {action}: it shows only {results} different results")
                    times.setdefault(f"{action} {page}", Series()).add(slowest)
    return times


def phone_list(report, settings) -> None:
    report.say("the list of phones")
    many, few = (cpu_per_page(phones, 2000 if settings.full else 400, settings.rounds) for phones in (2000, 200))
    report.row("phones", f"a page of {PAGE} in a list of 2,000 phones: CPU time", many, few, "200 phones:", "2 or less",
               "ms")
    if why := browser.lacking():
        report.note(f"phones: the console's rows are left out: {why}")
        return
    report.say("Phones and Bill in a browser")
    many, few = (response_times(phones, settings.rounds) for phones in (2000, 200))
    for action, series in many.items():
        report.row("phones", f"{action} with 2,000 labelled phones in Chromium: slowest response", series, few[action],
                   "200 phones:", "below 500 ms", "ms")
