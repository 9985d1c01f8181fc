"""The replay in other processes finds its bugs wherever it can run, and otherwise says that it didn't."""

import os
import sys
import warnings
from importlib import import_module
from textwrap import dedent

import pytest

from raftsim.agent.replay_processes import WORKERS
from raftsim.bughunt.mutants.run_with_mutant import package
from raftsim.scenario import Cluster, InvariantBroken
from raftsim.testing import VacuousTestWarning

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
    "log",
    [
        "open(HERE / 'log', 'a')",
        "open(file=str(HERE / 'log'), mode='wt', buffering=1)",
        "(HERE / 'log').open('w')",
        "os.fdopen(os.open(HERE / 'log', os.O_WRONLY | os.O_CREAT | os.O_APPEND), 'a')",
    ],
)
@pytest.mark.parametrize("place", ["on_import", "on_apply"])
def test_writes_to_a_file_are_discarded(run, tmp_path, place, log):
    (tmp_path / "log").write_text("data")
    on_import = f"""
        def write():
            with {log} as log:
                print("applied", file=log, flush=True)
                os.fsync(log.fileno())
        IN_REPLAY and {place == "on_import"} and write()
    """
    with pytest.raises(InvariantBroken, match="two processes differ"):
        run(on_import, f"IN_REPLAY and {place == 'on_apply'} and write(); {DEPENDS_ON_SEED}")
    assert (tmp_path / "log").read_text() == "data"


@pytest.mark.integration
def test_class_is_replayed_with_a_mutant(tmp_path, monkeypatch):
    (tmp_path / "mutant_machine.py").write_text(SOURCE.format(pid=0, on_import="", on_apply=DEPENDS_ON_SEED))
    monkeypatch.syspath_prepend(tmp_path)
    scenario = package("commit-prior-term").module("scenario")
    cluster = scenario.Cluster.simulated(machine=import_module("mutant_machine").Machine)
    cluster.wait_for_leader()
    assert cluster.command(b"a").ok
    with pytest.raises(scenario.InvariantBroken, match="two processes differ"):
        cluster.finish()


def test_factory_that_refers_to_a_log_file_is_replayed(tmp_path):
    namespace = {"__file__": str(tmp_path / "machine.py"), "__name__": "not_importable"}
    exec(SOURCE.format(pid=0, on_import="", on_apply=f"print(data, file=LOG); {DEPENDS_ON_SEED}"), namespace)
    with (tmp_path / "log").open("a") as namespace["LOG"]:
        cluster = Cluster.simulated(machine=namespace["Machine"])
        cluster.wait_for_leader()
        assert cluster.command(b"a").ok
        with pytest.raises(InvariantBroken, match="two processes differ"):
            cluster.finish()


@pytest.mark.parametrize(
    ("effect", "reason"),
    [
        ("open(HERE / 'kept', 'w+')", "change a file"),
        ("(HERE / 'kept').write_text('x') and (HERE / 'kept').read_text()", "read a file after writing it"),
        ("(HERE / 'kept').unlink()", "change a file"),
        ("subprocess.run([sys.executable, '-c', ''])", "start a process"),
        ("sqlite3.connect(HERE / 'new')", "open a database"),
        ("socket.socket().bind(('127.0.0.1', 0))", "use the network"),
    ],
)
@pytest.mark.parametrize("place", ["on_import", "on_apply"])
def test_side_effect_is_not_repeated(run, tmp_path, place, effect, reason):
    (tmp_path / "kept").write_text("data")
    with pytest.warns(VacuousTestWarning, match=f"wasn't checked.*{reason}") as caught:
        output = run(**{place: f"IN_REPLAY and {effect}"})
    assert caught[0].filename == __file__
    assert reason in output
    assert (tmp_path / "kept").read_text() == "data"
    assert not (tmp_path / "new").exists()


@pytest.mark.parametrize("failure", ["os._exit(3)", "sys.exit()", "1 / 0"])
@pytest.mark.parametrize("place", ["on_import", "on_apply"])
def test_failure_in_both_processes_skips_the_check(run, place, failure):
    with pytest.warns(VacuousTestWarning, match="wasn't checked"):
        run(**{place: f"IN_REPLAY and {failure}"})


def test_skipped_check_is_not_an_error_under_a_plain_filter(run):
    with warnings.catch_warnings(record=True) as caught:
        warnings.resetwarnings()
        warnings.simplefilter("error")
        run("IN_REPLAY and 1 / 0")
    assert VacuousTestWarning in [warning.category for warning in caught]


@pytest.mark.parametrize("executable", [None, "", "missing", "null\0byte"])
def test_missing_interpreter_skips_the_check(run, monkeypatch, executable):
    monkeypatch.setattr(sys, "executable", executable)
    with pytest.warns(VacuousTestWarning, match="wasn't checked"):
        run()
