"""`raftsim site`. tests/web/browser/test_site.py checks the generated site in a browser."""

import gzip
import hashlib
from pathlib import Path

import pytest

from raftsim.cli.main import main
from raftsim.cli.page import tour_traces
from raftsim.web import tour_runs

pytestmark = pytest.mark.integration

RUN = "lectures/election"


@pytest.fixture(autouse=True)
def _one_run(monkeypatch: pytest.MonkeyPatch) -> None:
    """Limit the site to one scenario, because running them all is slow."""
    monkeypatch.setattr(tour_runs, "run_names", lambda: [RUN])


def files(directory: Path) -> dict[str, bytes]:
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


def test_site_is_written_and_replaced(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    directory = tmp_path / "new" / "my site"
    assert main(["site", str(directory)]) == 0
    assert f"python3 -m http.server 0 -b 127.0.0.1 -d '{directory}'" in capsys.readouterr().out
    first = files(directory)
    assert {*first} == {"SHA256SUMS", "icon.svg", "index.html", "page.css", "page.js", f"tour/{RUN}.jsonl.gz"}
    assert gzip.decompress(first[f"tour/{RUN}.jsonl.gz"]) == tour_traces.tour_trace(RUN)
    assert str(Path.cwd()).encode() not in gzip.decompress(first[f"tour/{RUN}.jsonl.gz"])
    checksums = [
        f"{hashlib.sha256(content).hexdigest()}  {name}" for name, content in first.items() if name != "SHA256SUMS"
    ]
    assert sorted(first["SHA256SUMS"].decode().splitlines()) == sorted(checksums)  # the format of `sha256sum --check`
    (directory / ".git").mkdir()
    (directory / ".git" / "HEAD").write_text("main")
    (directory / ".nojekyll").touch()
    (directory / "page.css").unlink()
    assert main(["site", str(directory)]) == 0
    assert files(directory) == {**first, ".git/HEAD": b"main", ".nojekyll": b""}


def test_stale_files_are_removed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tour_runs, "run_names", lambda: [RUN, "lectures/reads"])
    assert main(["site", str(tmp_path)]) == 0
    monkeypatch.setattr(tour_runs, "run_names", lambda: [RUN])
    assert main(["site", str(tmp_path)]) == 0
    assert [name for name in files(tmp_path) if name.startswith("tour/")] == [f"tour/{RUN}.jsonl.gz"]


def test_user_files_are_preserved(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["site", str(tmp_path)]) == 0
    index = tmp_path / "index.html"
    index.write_text(index.read_text().replace("raftsim", "our course"))
    for path, reason in ((index, "was modified after"), (tmp_path / "tour" / "notes.txt", "wasn't written by")):
        path.touch()
        before = files(tmp_path)
        assert main(["site", str(tmp_path)]) == 2
        assert f"{path} {reason}" in capsys.readouterr().err
        assert files(tmp_path) == before
        path.unlink()
    assert main(["site", str(tmp_path)]) == 0


def test_files_in_the_users_own_checksum_file_are_preserved(tmp_path: Path) -> None:
    (tmp_path / "index.html").write_text("mine")
    (tmp_path / "SHA256SUMS").write_text(f"{hashlib.sha256(b'mine').hexdigest()}  index.html\n")
    before = files(tmp_path)
    assert main(["site", str(tmp_path)]) == 2
    assert files(tmp_path) == before


def test_unwritable_directory_is_rejected(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "file").touch()
    for path in (tmp_path / "file", tmp_path / "file" / "site"):
        assert main(["site", str(path)]) == 2
        assert "can't write " in capsys.readouterr().err
