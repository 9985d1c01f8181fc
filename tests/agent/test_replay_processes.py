"""The replay in other processes finds its bugs wherever it can run, and otherwise leaves the user's run alone."""

import os
import sys
from textwrap import dedent

import pytest

from raftsim.agent.replay_processes import WORKERS
from raftsim.scenario import Cluster, InvariantBroken

SOURCE = """
import os, pathlib, socket, sqlite3, subprocess, sys, tempfile
HERE = pathlib.Path(__file__).parent
IN_REPLAY = os.getpid() != {pid}
{on_import}

class Machine:
    def check_command(self, data): pass
    def query(self, query): pass
    def snapshot(self): return iter([b""])
    def restore(self, state): yield
    def replace(self, index, state): yield

    def apply(self, index, data):
        {on_apply}
"""
DEPENDS_ON_SEED = "return hash(data)"


@pytest.fixture
def run(tmp_path):
    """Return a function that sends a command to a state machine, and returns the output of the run."""

    def run(on_import="", on_apply="pass"):
        path = tmp_path / "machine.py"
        path.write_text(SOURCE.format(pid=os.getpid(), on_import=dedent(on_import), on_apply=on_apply))
        lines = []
        with Cluster.simulated(machine=f"{path}:Machine", on_output=lines.append) as cluster:
            cluster.wait_for_leader()
            assert cluster.command(b"a").ok
        return "\n".join(line.text for line in lines)

    yield run
    WORKERS.close()


@pytest.mark.usefixtures("unusual_interpreter")
def test_unusual_interpreter(run):
    with pytest.raises(InvariantBroken, match="two processes differ"):
        run(on_apply=DEPENDS_ON_SEED)


def test_harmless_import_is_replayed(run):
    on_import = """
        print("imported", flush=True)
        tempfile.gettempdir()
        HERE.mkdir(exist_ok=True)
        sqlite3.connect(":memory:").close()
        assert not IN_REPLAY or (sys.stdin.read(), sys.argv[1:]) == ("", [])
    """
    with pytest.raises(InvariantBroken, match="two processes differ"):
        run(on_import, DEPENDS_ON_SEED)


@pytest.mark.parametrize(
    "handler",
    [
        "FileHandler(filename=HERE / 'log', mode='w')",
        "handlers.RotatingFileHandler(HERE / 'log', maxBytes=1, backupCount=1, delay=True)",
        "handlers.TimedRotatingFileHandler(HERE / 'log')",
    ],
)
def test_module_with_a_log_file_is_replayed(run, tmp_path, handler):
    (tmp_path / "log").write_text("data")
    on_import = f"""
        import logging.handlers
        log = logging.Logger("machine")
        log.addHandler(logging.{handler} if IN_REPLAY else logging.NullHandler())
    """
    with pytest.raises(InvariantBroken, match="two processes differ"):
        run(on_import, f"log.warning('applied'); {DEPENDS_ON_SEED}")
    assert (tmp_path / "log").read_text() == "data"


@pytest.mark.parametrize(
    ("effect", "reason"),
    [
        ("(HERE / 'kept').write_text('')", "change a file"),
        ("(HERE / 'kept').unlink()", "change a file"),
        ("subprocess.run([sys.executable, '-c', ''])", "start a process"),
        ("sqlite3.connect(HERE / 'new')", "open a database"),
        ("socket.socket().bind(('127.0.0.1', 0))", "use the network"),
    ],
)
@pytest.mark.parametrize("place", ["on_import", "on_apply"])
def test_side_effect_is_not_repeated(run, tmp_path, place, effect, reason):
    (tmp_path / "kept").write_text("data")
    output = run(**{place: f"IN_REPLAY and {effect}"})
    assert "wasn't checked" in output
    assert reason in output
    assert (tmp_path / "kept").read_text() == "data"
    assert not (tmp_path / "new").exists()


@pytest.mark.parametrize("failure", ["os._exit(3)", "sys.exit()", "1 / 0"])
def test_failed_import_skips_the_check(run, failure):
    assert "wasn't checked" in run(f"IN_REPLAY and {failure}")


@pytest.mark.parametrize("executable", [None, "", "missing", "null\0byte"])
def test_missing_interpreter_skips_the_check(run, monkeypatch, executable):
    monkeypatch.setattr(sys, "executable", executable)
    assert "wasn't checked" in run()
