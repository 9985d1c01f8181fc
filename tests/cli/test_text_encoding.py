"""Arguments and output for programs are the same data in every locale."""

import json
import os
import pty
import subprocess
from pathlib import Path

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import COMMAND, TIMEOUT_S, environment

pytestmark = pytest.mark.integration

WORD = "café \N{GRINNING FACE}"
VARIABLE = {"Namespace": "default", "Path": "a", "ModifyIndex": 3, "Items": {"word": WORD}}
ASCII = {"LC_ALL": "C", "PYTHONUTF8": "0"}
each_encoding = pytest.mark.parametrize("variables", [ASCII, {"PYTHONIOENCODING": "cp1252"}], ids=["ASCII", "cp1252"])


def raftsim(*args: str, stdout: int = subprocess.PIPE, **variables: str) -> bytes:
    command = [*COMMAND, *(arg.encode() for arg in args)]
    return subprocess.run(command, env=environment(**variables), stdout=stdout, timeout=TIMEOUT_S, check=True).stdout


@each_encoding
def test_piped_output_is_utf_8(stub: Stub, variables: dict[str, str]) -> None:
    stub.on("GET", "/v1/var/a", VARIABLE)

    def get(*flags: str) -> str:
        return raftsim("var", "get", *flags, "a", NOMAD_ADDR=stub.address, **variables).decode()

    assert json.loads(get("-out=json"))["Items"] == {"word": WORD}
    assert get("-item=word") == WORD
    assert get("-out=go-template", "-template=é {{.Items.word}}") == f"é {WORD}\n"


def test_json_on_an_ascii_terminal_keeps_its_values(stub: Stub) -> None:
    stub.on("GET", "/v1/var/a", VARIABLE)
    ours, theirs = pty.openpty()
    with open(ours, "rb") as screen, open(theirs, "wb"):
        raftsim("var", "get", "-out=json", "a", stdout=theirs, NOMAD_ADDR=stub.address, **ASCII)
        os.write(theirs, b"end\n")
        shown = b"".join(iter(screen.readline, b"end\r\n"))
    assert json.loads(shown.decode("ascii"))["Items"] == {"word": WORD}


def test_arguments_are_utf_8_in_an_ascii_locale(stub: Stub) -> None:
    stub.on("PUT", "/v1/var/a", VARIABLE)
    raftsim("var", "put", "-force", "a", f"word={WORD}", NOMAD_ADDR=stub.address, LC_ALL="C")
    assert json.loads(stub.requests[-1].body)["Items"] == {"word": WORD}


def test_value_in_another_encoding_is_not_sent(stub: Stub) -> None:
    command = [*COMMAND, "var", "put", "-force", "a", "word=café".encode("latin-1")]
    done = subprocess.run(command, env=environment(NOMAD_ADDR=stub.address), capture_output=True, check=False)
    assert (done.returncode, b"utf-8" in done.stderr) == (1, True)
    assert not [request for request in stub.requests if request.body]


@pytest.mark.linux
def test_arguments_and_terminal_output_follow_a_latin_1_locale_without_utf_8_mode(stub: Stub, tmp_path: Path) -> None:
    if not Path("/usr/share/i18n/charmaps").is_dir():
        pytest.skip("the locales package isn't installed")
    subprocess.run(["localedef", "-i", "C", "-f", "ISO-8859-1", tmp_path / "latin"], check=True)
    stub.on("PUT", "/v1/var/a", {**VARIABLE, "Items": {"word": "café"}})
    variables = environment(NOMAD_ADDR=stub.address, LOCPATH=str(tmp_path), LC_ALL="latin", PYTHONUTF8="0")
    command = [*COMMAND, "var", "put", "-force", "-out=json", "a", "word=café".encode("latin-1")]
    ours, theirs = pty.openpty()
    with open(ours, "rb") as screen, open(theirs, "wb"):
        subprocess.run(command, env=variables, stdout=theirs, timeout=TIMEOUT_S, check=True)
        os.write(theirs, b"end\n")
        shown = b"".join(iter(screen.readline, b"end\r\n"))
    assert json.loads(stub.requests[-1].body)["Items"] == {"word": "café"}
    assert json.loads(shown.decode("latin-1"))["Items"] == {"word": "café"}


@each_encoding
def test_explain_keeps_filenames_and_adds_no_special_spaces(tmp_path: Path, variables: dict[str, str]) -> None:
    (tmp_path / os.fsdecode("café.log".encode())).write_text(
        "2024-03-01T10:00:00.000Z [WARN]  nomad.raft: failed to contact: server-id=a time=500ms\n"
        "2024-03-01T10:00:01.000Z [WARN]  nomad.raft: failed to contact quorum of nodes, stepping down\n"
    )
    document = json.loads(raftsim("explain", "-json", str(tmp_path), **variables).decode())
    text = json.dumps(document, ensure_ascii=False)
    assert "café.log" in text
    assert "\N{NO-BREAK SPACE}" not in text
