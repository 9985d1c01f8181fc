"""Only real key presses reach the dashboard."""

from __future__ import annotations

import pytest

from raftsim.cli.dashboard.keyboard import KeyDecoder


@pytest.mark.parametrize(
    ("reads", "expected"),
    [
        ([b"kw?"], "kw?"),
        ([b"\x1b[A\x1bOq\x1b[1;5h\x1bkw"], "w"),  # an arrow, the keypad, a modified key, and Alt-k
        ([b"\x1b", b"[", b"ak"], "k"),
        ([b"\x1b", b""], "\x1b"),
        ([b"\x1b[200~raftsim cluster", b"", b" node kill\x1b[20", b"", b"1~w"], "w"),
        (["ké".encode()], "k"),
    ],
)
def test_decode(reads: list[bytes], expected: str) -> None:
    decoder = KeyDecoder()
    assert "".join(key for data in reads for key in decoder.decode(data)) == expected
