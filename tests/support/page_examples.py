"""Runs the examples of tallyctl on a page of the manual, and compares their output with the page's."""

import re
import shlex

from support.documents import text_of
from support.harness import TALLYCTL, run

# An indented command, without its redirection, and the output that may follow it.
EXAMPLE = re.compile(r"(?m)^    tallyctl ([^>\n]*).*\n(?:\n```text\n((?s:.*?))```)?")


def without_times(output):
    """A call's key begins with its time."""
    return re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d|\b[2-9a-z]{16}\b", "TIME", output)


def run_examples(test, node, text):
    """Each command must succeed, and print any output that the text shows. Returns the finished processes."""
    results = []
    for words, shown in EXAMPLE.findall(text):
        args = shlex.split(words)
        results.append(run(TALLYCTL, *args, env=node.env) if args[0] == "-d" else node.ctl(*args))
        if shown:
            test.assertEqual(without_times(results[-1].stdout), without_times(shown), words)
    test.assertEqual(len(results), text.count("\n    tallyctl "))
    return results


def manual_page(name):
    return text_of("deploy", "docs", name)
