"""Reads the dialplans that Tally ships: the recipes and the include file."""

import os

from support.documents import text_of
from support.harness import ROOT
from support.page import blocks_of


def code_blocks(kind):
    return "\n".join(block.text for block in blocks_of("deploy/docs/recipes.md") if block.kind == kind)


def recipe_dialplan(context):
    """Returns the recipes as the page says to arrange them: in the phones' context, followed by their own contexts.
    Those that belong in an existing extension are left to route_with()."""
    blocks = [block.text for block in blocks_of("deploy/docs/recipes.md")
              if block.kind == "dialplan" and not block.text.lstrip().startswith("same")]
    blocks.append(text_of("deploy/examples/vouchers.conf"))
    return f"[{context}]\n" + "".join(sorted(blocks, key=lambda text: text.startswith("[")))


def example(page, text):
    """Returns the only dialplan of a page in deploy/docs that contains the text."""
    found, = (block.text for block in blocks_of(f"deploy/docs/{page}")
              if block.kind == "dialplan" and text in block.text)
    return found


def as_route(pattern, lines):
    """Returns a route whose Dial() is replaced by the lines."""
    return f"exten => {pattern},1,NoOp()\n{lines} same => n,Hangup()\n"


def route_with(pattern, text, page="recipes.md"):
    """Returns a route whose Dial() is replaced by the page's example that contains the text."""
    return as_route(pattern, example(page, text))


def include_file():
    with open(os.path.join(ROOT, "deploy", "asterisk", "extensions_tally.conf"), encoding="utf-8") as file:
        return file.read()
