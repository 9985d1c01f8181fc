"""Commands protect their input files, restrict files with secrets, and report corrupt traces."""

import os
import re
import stat
from pathlib import Path

import pytest

from raftsim.cli.main import main
from tests.cli.commands.test_export import FORMATS

SCENARIO = "name: mine\nsteps:\n  - until: {leader: one}\n  - check: {elections: {max: 0}}\n"


@pytest.mark.parametrize(
    ("command", "option"),
    [
        (("run", "mine.yaml", "-trace=mine.yaml"), "trace"),
        (("run", "mine.yaml", "-junit=./mine.yaml"), "junit"),
        (("sweep", "mine.yaml", "-seeds=1", "-junit=mine.yaml"), "junit"),
        (("shrink", "mine.yaml", "-seed=1", "-o", "mine.yaml"), "o"),
        (("export", "edn", "mine.yaml", "-out=mine.yaml"), "out"),
    ],
    ids=lambda value: value[0] if isinstance(value, tuple) else "",
)
def test_input_file_is_not_overwritten(
    command: tuple[str, ...], option: str, folder: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("mine.yaml").write_text(SCENARIO)
    assert main([*command]) == 2
    assert f"-{option}: " in capsys.readouterr().err
    assert Path("mine.yaml").read_text() == SCENARIO
    assert [path.name for path in folder.iterdir()] == ["mine.yaml"]


@pytest.mark.parametrize(("acl", "mode"), [("true", 0o600), ("false", 0o644)])
def test_output_files_are_private_with_acls(acl: str, mode: int, folder: Path) -> None:
    Path("acl.yaml").write_text(f"name: acl\ncluster: {{acl: {acl}}}\nsteps:\n  - until: {{leader: one}}\n")
    umask = os.umask(0o022)
    try:
        assert main(["run", "acl.yaml", "-trace=run.jsonl", "-report=run.html", "-junit=run.xml"]) == 0
        assert os.umask(0o022) == 0o022, "it holds for this command only"
    finally:
        os.umask(umask)
    written = {path.name: stat.S_IMODE(path.stat().st_mode) for path in folder.glob("run.*")}
    assert written == dict.fromkeys(("run.jsonl", "run.html", "run.json", "run.xml"), mode)


@pytest.mark.parametrize("args", [["replay"], ["explain"], ["diff"], *(["export", form] for form in FORMATS)])
def test_truncated_trace_gives_a_one_line_error(
    args: list[str], crash: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    bad = tmp_path / "bad.jsonl.gz"
    bad.write_bytes(Path(crash).read_bytes()[:-20])
    files = [str(bad)] if args != ["diff"] else [crash, str(bad)]
    out = tmp_path / "out"
    more = [f"-out={out}"] if args[0] == "export" else []
    assert main([*args, *files, *more]) == 2
    printed, err = capsys.readouterr()
    assert not printed
    assert re.fullmatch(rf"{re.escape(str(bad))}:\d+: error: unexpected end of file: the trace is incomplete\n", err)
    assert not out.exists()
