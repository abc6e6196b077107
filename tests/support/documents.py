"""Reads the documentation: the links and headings of pages, and tallyctl's help."""

import os
import re

from support.harness import ROOT, TALLYCTL, run


def text_of(*path):
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def without_code_blocks(text):
    return re.sub(r"(?ms)^ *```.*?^ *```$", "", text)


def anchors(text):
    """Returns the anchors that GitHub generates for the headings of a Markdown text."""
    found = set()
    for heading in re.findall(r"(?m)^#{1,6} +(.*?) *$", without_code_blocks(text)):
        slug = re.sub(r"[^\w -]", "", re.sub(r"\[(.*?)\]\(.*?\)", r"\1", heading).lower()).replace(" ", "-")
        anchor, repeats = slug, 0
        while anchor in found:
            repeats += 1
            anchor = f"{slug}-{repeats}"
        found.add(anchor)
    return found


def links(page):
    """Returns (file, anchor) for each local link and image of a page. Paths are relative to the repository."""
    text = re.sub(r"`[^`\n]*`", "", without_code_blocks(text_of(page)))
    targets = [target.partition("#") for target in re.findall(r"\]\(([^)\s:]+)(?: [^)]*)?\)", text)]
    return [(os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page, anchor)
            for path, _, anchor in targets]


def commands():
    """The table's names, as help prints them."""
    text = run(TALLYCTL, "--help").stdout.partition("Commands:")[2].partition("Options")[0]
    return re.findall(r"(?m)^  ([a-z]+) ", text)
