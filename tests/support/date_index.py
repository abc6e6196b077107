"""Reads how far a node's file log/dates reaches. See replica/FORMAT.md."""

from pathlib import Path

from support.harness import Node, eventually

RECORD_HEADER, UPDATE_BYTES = 16, 256 * 1024


def index_path(node: Node) -> Path:
    return Path(node.state, "log", "dates")


def index_head(node: Node) -> list[int]:
    """Returns the first segment's number, the LSN of the last frame, and 1 if the phones are left out."""
    numbers, shift = [0], 0
    for byte in index_path(node).read_bytes()[RECORD_HEADER:RECORD_HEADER + 32] if index_path(node).exists() else b"":
        numbers[-1] |= (byte & 0x7f) << shift
        shift = shift + 7 if byte & 0x80 else 0
        numbers += [0] * (shift == 0)
    return (numbers + [0, 0])[:3]


def wait_indexed(node: Node) -> None:
    """Waits until the index lacks no more than the node allows, and a block."""
    end = node.status()["log"]["end"]
    eventually(lambda: end - 2 * UPDATE_BYTES < index_head(node)[1] < node.status()["log"]["end"], 30,
               "the dates are indexed")
