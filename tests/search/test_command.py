"""The searches resume, draw fresh seeds, and never lose a failure."""

import os
import re
from functools import partial
from itertools import count

import pytest

from tests.search import command, runner
from tests.search.runner import Search
from tests.search.searches import SEARCHES
from tests.search.state import Record, State

# xdist's workers have threads, so Python warns when the pool forks.
pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")


def log_seed(path, seed):
    with path.open("a") as file:
        file.write(f"{seed}\n")
    return ["common"]


def reach_late(path, seed):
    log_seed(path, seed)
    return ["rare"] if len(set(path.read_text().split())) == 5 else []


def fail_on(bad_seeds, seed):
    assert seed not in bad_seeds, "lost a write"


def die(_seed):
    os._exit(1)


@pytest.fixture
def search(tmp_path, monkeypatch, capsys):
    """Return a function that runs a search with a clock that advances by one second for each seed."""

    def search(subject, budget_s, *names, source="one", interrupt_at=None):
        ticks = count()

        def clock():
            if (now := next(ticks)) == interrupt_at:
                raise KeyboardInterrupt
            return now

        monkeypatch.setattr(command, "run", partial(runner.run, clock=clock))
        monkeypatch.setattr(command, "source_digest", lambda _: source)
        code = command.main({"demo": subject}, [*names, f"--budget={budget_s}s", "--jobs=1", f"--out={tmp_path}"])
        return code, capsys.readouterr().out

    return search


@pytest.fixture
def logging_search(tmp_path):
    return Search(partial(log_seed, tmp_path / "seeds"), must_reach=["common"])


def logged_seeds(tmp_path):
    return [int(line) for line in (tmp_path / "seeds").read_text().split()]


def test_interrupted_run_resumes_without_skipping_a_seed(search, logging_search, tmp_path):
    assert search(logging_search, 6, interrupt_at=3)[0] == 130
    code, output = search(logging_search, 6)
    first, *_ = seeds = logged_seeds(tmp_path)
    assert [seed - first for seed in seeds] == [0, 1, 2, 2, 3, 4, 5]
    assert code == 0
    assert output.splitlines()[1].split() == ["demo", f"{first}..{first + 5}", "6", "0", "0"]


@pytest.mark.parametrize(("budget_s", "source"), [(2, "one"), (3, "two")], ids=["finished", "source changed"])
def test_next_run_uses_its_whole_budget_on_fresh_seeds(search, logging_search, tmp_path, budget_s, source):
    search(logging_search, 2)
    search(logging_search, budget_s, source=source)
    assert len(set(logged_seeds(tmp_path))) == 2 + budget_s


def test_failure_is_reported_until_its_seed_passes(search):
    code, output = search(Search(partial(fail_on, range(2**32))), 1)
    assert code == 1
    assert "lost a write" in output
    seed = int(re.search(r"demo --seed (\d+)", output)[1])
    rare_bug = Search(partial(fail_on, [seed]))
    with pytest.raises(AssertionError, match="lost a write"):
        command.main({"demo": rare_bug}, ["demo", f"--seed={seed}"])
    assert [search(rare_bug, 2, source=source)[0] for source in ("one", "one", "two")] == [1, 1, 1]
    assert search(rare_bug, 1, "demo")[0] == 1
    assert search(Search(partial(fail_on, [])), 2, source="fixed")[0] == 0


def test_search_stops_after_too_many_failures(search):
    _, output = search(Search(partial(fail_on, range(2**32))), 100)
    assert output.count("Failed:") == runner.MAX_FAILURES


def test_dead_worker_fails_the_run_and_its_seed_is_retried(search, logging_search, tmp_path):
    code, output = search(Search(die), 2)
    assert code == 1
    search(logging_search, 2, source="fixed")
    assert f"demo --seed {logged_seeds(tmp_path)[0]}" in output


@pytest.mark.parametrize(("budget_s", "gap"), [(0, "no fresh seeds"), (2, "never reached rare.")])
def test_run_without_evidence_is_inconclusive(search, logging_search, budget_s, gap):
    code, output = search(Search(logging_search.check, must_reach=["common", "rare"]), budget_s)
    assert code == 3
    assert gap in output


@pytest.mark.parametrize("interrupted", [False, True])
def test_search_continues_after_the_budget_until_it_reaches_everything(search, tmp_path, interrupted):
    late_search = Search(partial(reach_late, tmp_path / "seeds"), must_reach=["rare"])
    if interrupted:
        assert search(late_search, 2, interrupt_at=4)[0] == 130
    assert search(late_search, 2)[0] == 0
    seeds = logged_seeds(tmp_path)
    assert sorted(set(seeds)) == list(range(seeds[0], seeds[0] + 5))


def test_overtime_is_limited_and_a_larger_budget_extends_it(search, tmp_path):
    late_search = Search(partial(reach_late, tmp_path / "seeds"), must_reach=["rare"])
    assert search(late_search, 1)[0] == 3
    assert len(logged_seeds(tmp_path)) == 3
    assert search(late_search, 2)[0] == 0
    seeds = logged_seeds(tmp_path)
    assert seeds == list(range(seeds[0], seeds[0] + 5))


def test_only_searches_that_miss_something_get_overtime():
    searches = {"done": Search(die), "late": Search(die, must_reach=["rare"])}
    state = State("one", {name: Record.fresh() for name in searches}, elapsed_s=2)
    assert state.with_time_left(searches, 2) == ["late"]
    state.records["done"].failures.append((1, "lost a write"))
    assert state.with_time_left(searches, 2) == []


def test_corrupt_progress_file_is_reported_and_kept(search, logging_search, tmp_path, capsys):
    (tmp_path / "all.json").write_text("{")
    with pytest.raises(SystemExit, match="2"):
        search(logging_search, 1)
    assert str(tmp_path) in capsys.readouterr().err
    assert (tmp_path / "all.json").read_text() == "{"


@pytest.mark.parametrize("name", SEARCHES)
@pytest.mark.sampled(4)
def test_search_passes_a_known_seed(name):
    assert command.main(SEARCHES, [name, "--seed=1"]) == 0
