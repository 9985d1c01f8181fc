"""The release check runs real nox sessions in a small repository, and keeps their results with the commit."""

import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from tests.polling import PATIENCE_S, wait_until
from tests.suites import TESTS

pytestmark = pytest.mark.integration

# Each session adds its name to build/ran, and then runs the shell commands in build/NAME.sh.
NOXFILE = """
import sys
from pathlib import Path

import nox

@nox.session(python=False, tags=["full"])
def full(session):
    session.run(sys.executable, "release_check.py", *session.posargs, interrupt_timeout=None)

def check(session):
    if Path(f"build/{session.name}.skip").exists():
        session.skip()
    session.run("sh", "-c", f"echo {session.name} >> build/ran && . build/{session.name}.sh")

for name in "abc":
    nox.session(check, name=name, python=False, tags=["release"])
"""
RULES = """
always = ["a"]
markers = {slow = ["c"]}
rules = [{packages = ["web"], sessions = ["b"]}, {paths = ["docs/**"], sessions = []}]
"""
FULL = (sys.executable, "-m", "nox", "-t", "full", "--")
PASSED, FAILED, NOT_RUN = "passed", "failed", "didn't run"


@pytest.fixture(autouse=True)
def _repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("build").mkdir()
    Path("raftsim").mkdir()
    for script in ("release_check.py", "covering_sessions.py"):
        shutil.copy(TESTS.parent / ".ci" / script, ".")
    Path("covering_sessions.toml").write_text(RULES)
    for name in "abc":
        Path(f"build/{name}.sh").touch()
    git("init")
    version = {"raftsim/__init__.py": '__version__ = "1.0.dev1"\n'}
    commit({"noxfile.py": NOXFILE, ".gitignore": "build\n__pycache__\n.nox\n", "CHANGELOG.md": "", **version})


def git(*arguments):
    settings = ("-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false")
    return subprocess.run(["git", *settings, *arguments], check=True, capture_output=True, text=True).stdout.strip()


def commit(files):
    for name, text in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text(text)
    git("add", ".")
    git("commit", "--allow-empty", "-m", "change")
    return git("rev-parse", "HEAD")[:9]


def verdicts(output):
    return re.findall(r"^[abc]  +(passed|failed|didn't run)", output, re.MULTILINE)


def check(*options):
    """Run the release check, and return its output. It must succeed exactly if all three sessions have passed."""
    result = subprocess.run([*FULL, *options], capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert (result.returncode == 0) == (verdicts(result.stdout) == [PASSED] * 3), result.stdout + result.stderr
    assert "Traceback" not in result.stderr
    return result.stdout + result.stderr


def sessions_run():
    return "".join(Path("build/ran").read_text().split()) if Path("build/ran").exists() else ""


@contextmanager
def check_waiting_in_b():
    Path("build/b.sh").write_text("touch build/waiting; exec sleep 1000")
    with subprocess.Popen(FULL, stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
        try:
            wait_until(Path("build/waiting").exists)
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
    Path("build/b.sh").write_text("")


def test_failure_stands_until_it_is_rerun_and_then_stays_in_the_table():
    Path("build/b.sh").write_text("echo broken; false")
    assert verdicts(check()) == [PASSED, FAILED, PASSED]
    Path("build/b.sh").write_text("")
    commit({})
    assert verdicts(check()) == [PASSED, FAILED, PASSED]
    assert sessions_run() == "abc"

    output = check("--rerun")
    assert verdicts(output) == [PASSED] * 3
    assert sessions_run() == "abcb"
    (log,) = re.findall(r"attempt 1 failed \((.*)\)", output)
    assert "broken" in next(Path("build/release").rglob(log)).read_text()


def test_skipped_and_unselected_sessions_do_not_pass():
    Path("build/b.skip").touch()
    assert verdicts(check("a", "b")) == [PASSED, NOT_RUN, NOT_RUN]
    assert 'unknown session "d"' in check("d")
    assert sessions_run() == "a"


def test_options_in_the_environment_cannot_deselect_tests(monkeypatch):
    monkeypatch.setenv("PYTEST_ADDOPTS", "--collect-only")
    Path("build/test_b.py").write_text("def test(): assert False")
    Path("build/b.sh").write_text(f"'{sys.executable}' -m pytest --disable-plugin-autoload build/test_b.py")
    output = check("b")
    assert "1 failed in" in output
    assert verdicts(output) == [NOT_RUN, FAILED, NOT_RUN]


def test_ctrl_c_prints_the_table_and_the_next_run_resumes():
    with check_waiting_in_b() as process:
        os.killpg(process.pid, signal.SIGINT)
        assert verdicts(process.communicate(timeout=PATIENCE_S)[0]) == [PASSED, NOT_RUN, NOT_RUN]
        assert process.returncode != 0
    assert verdicts(check()) == [PASSED] * 3
    assert sessions_run() == "abbc"


def test_one_check_runs_at_a_time_and_resumes_after_a_kill():
    with check_waiting_in_b():
        assert "still running" in check()
        assert verdicts(check("--status")) == [PASSED, NOT_RUN, NOT_RUN]
    output = check()
    assert verdicts(output) == [PASSED] * 3
    assert "attempt 1 interrupted" in output
    assert sessions_run() == "abbc"


def test_every_result_carries_over_if_just_the_version_and_the_changelog_change():
    checked = git("rev-parse", "HEAD")[:9]
    check()
    released = commit({"raftsim/__init__.py": '__version__ = "1.0"\n', "CHANGELOG.md": "## 1.0\n"})
    output = check()
    assert verdicts(output) == [PASSED] * 3
    assert (output.count(checked), output.count(released)) == (3, 1)
    assert sessions_run() == "abc"

    for change in ({"raftsim/__init__.py": '__version__ = "1.0"\nimport os\n'}, {"README.md": ""}):
        git("reset", "--hard", released)
        commit(change)
        assert verdicts(check("--status")) == [NOT_RUN] * 3


@pytest.mark.parametrize(
    ("files", "repeated"),
    [
        ({"docs/page.md": ""}, "a"),
        ({"raftsim/web/page.py": ""}, "ab"),
        ({"tests/web/test_page.py": "@pytest.mark.slow"}, "abc"),
        ({"docs/page.md": "", "raftsim/new/module.py": ""}, "abc"),
    ],
)
def test_only_the_sessions_that_cover_a_fix_run_again(files, repeated):
    check()
    commit(files)
    listing = subprocess.run([*FULL, "--covering", "HEAD~"], capture_output=True, text=True, check=True)
    assert listing.stdout.split() == list(repeated)
    assert verdicts(check()) == [PASSED] * 3
    assert sessions_run() == "abc" + repeated


def test_failed_session_runs_again_after_any_fix():
    Path("build/c.sh").write_text("false")
    check()
    Path("build/c.sh").write_text("")
    commit({"docs/page.md": ""})
    assert verdicts(check()) == [PASSED] * 3
    assert sessions_run() == "abcac"


@pytest.mark.parametrize("file", ["CHANGELOG.md", "untracked.py"])
def test_uncommitted_changes_are_rejected(file):
    Path(file).write_text("changed")
    assert file in check()
    assert sessions_run() == ""


@pytest.mark.parametrize(
    ("change", "error"), [("touch new.py", "new.py"), ("git checkout -q HEAD~", "the commit changed")]
)
def test_result_does_not_count_if_the_files_change_during_the_session(change, error):
    commit({"README.md": ""})
    Path("build/b.sh").write_text(change)
    output = check()
    assert verdicts(output) == [PASSED, NOT_RUN, NOT_RUN]
    assert error in output
