"""Test that play.py runs a page's commands and reports mismatched output."""

from pathlib import Path

import pytest

from raftsim.ops.drill.session import WARMUP_S
from tests.docs.play import Difference, differences
from tests.docs.shell import COMMAND_TIMEOUT_S

pytestmark = pytest.mark.integration


def play(tmp_path: Path, text: str) -> list[Difference]:
    page = tmp_path / "page.md"
    page.write_text(text)
    directory = tmp_path / "play"
    directory.mkdir()
    return differences(page, directory)


def test_blocks_share_shell_state(tmp_path: Path) -> None:
    page = """
```text file=note
4646
```
```console
$ mkdir deep; cd deep; word=kept
$ cat ../note; echo $word; echo $HOME
4646
kept
/home/you
$ if true; then
>   echo two lines
> fi
two lines
$ false
$ echo $?
1
```
"""
    assert play(tmp_path, page) == []


def test_default_ports_are_mapped_to_free_ports(tmp_path: Path) -> None:
    page = """
```console
$ export NOMAD_ADDR=http://127.0.0.1:4646
$ echo $NOMAD_ADDR
http://127.0.0.1:4646
$ test $NOMAD_ADDR = http://127.0.0.1:4646 && echo the same
the same
$ test $NOMAD_ADDR = http://127.0.0.1:46""46 || echo in truth another
in truth another
```
"""
    assert play(tmp_path, page) == []


def test_request_to_the_inherited_address_is_an_error(tmp_path: Path) -> None:
    with pytest.raises(AssertionError, match="GET /v1/var/app/db"):
        play(tmp_path, "```console\n$ raftsim var get app/db\n…\n```\n")


def test_mismatch_is_reported_with_line_number(tmp_path: Path) -> None:
    (found,) = play(tmp_path, "```console\n$ echo a\na\n$ echo b\nc\n```\n")
    assert (found.command.text, found.command.line, found.actual) == ("echo b", 5, ["b"])


def test_terminal_runs_until_interrupted(tmp_path: Path) -> None:
    # A signal that arrives just before time.sleep() does not interrupt it, so the program sleeps in short pieces.
    page = """
```console terminal=1
$ python -u -c 'import time; print("one"); print("two"); [time.sleep(0.1) for _ in range(600)]'
one
```
```console terminal=1
two
^C
…
KeyboardInterrupt
```
"""
    assert play(tmp_path, page) == []


IN_THE_BACKGROUND = "sleep 60 & until grep -q sleep /proc/$!/comm; do :; done"


@pytest.mark.linux
@pytest.mark.parametrize(
    "block", ["```console terminal=1\n$ sleep 60\n```\n", f"```console\n$ {IN_THE_BACKGROUND}\n```\n"]
)
def test_leaked_process_is_an_error(tmp_path: Path, block: str) -> None:
    with pytest.raises(AssertionError, match="the page does not stop"):
        play(tmp_path, block)


def test_command_timeout_exceeds_drill_warmup() -> None:
    assert 2 * max(WARMUP_S) <= COMMAND_TIMEOUT_S
