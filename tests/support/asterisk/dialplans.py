"""Reads the dialplans that Tally ships: the recipes and the include file."""

import os

from support.harness import ROOT
from support.page import blocks_of


def code_blocks(kind):
    return "\n".join(block.text for block in blocks_of("deploy/docs/recipes.md") if block.kind == kind)


def recipe_dialplan(context):
    """Returns the recipes as the page says to arrange them: in the phones' context, followed by their own contexts."""
    blocks = [block.text for block in blocks_of("deploy/docs/recipes.md") if block.kind == "dialplan"]
    return f"[{context}]\n" + "".join(sorted(blocks, key=lambda text: text.startswith("[")))


def include_file():
    with open(os.path.join(ROOT, "deploy", "asterisk", "extensions_tally.conf"), encoding="utf-8") as file:
        return file.read()
