"""Only real key presses reach the dashboard."""

import pytest

from raftsim.cli.dashboard.keyboard import DOWN_ARROW, UP_ARROW, KeyDecoder


@pytest.mark.parametrize(
    ("reads", "expected"),
    [
        ([b"kw?"], "kw?"),
        ([b"\x1b[C\x1bOq\x1b[1;5h\x1bkw"], "w"),  # the right arrow, the keypad, a modified key, and Alt-k
        ([b"\x1b", b"[", b"ak"], "k"),
        ([b"\x1b", b""], "\x1b"),
        ([b"\x1b[200~raftsim cluster", b"", b" node kill\x1b[20", b"", b"1~w"], "w"),
        ([b"\x1b[A\x1bOA\x1b[", b"B\x1bOB"], UP_ARROW * 2 + DOWN_ARROW * 2),
        ([b"\x1b[200~\x1b[A\x1b[201~"], ""),
        (["ké".encode()], "k"),
    ],
)
def test_decode(reads: list[bytes], expected: str) -> None:
    decoder = KeyDecoder()
    assert "".join(key for data in reads for key in decoder.decode(data)) == expected
