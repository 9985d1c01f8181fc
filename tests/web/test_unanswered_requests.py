"""The web UI's story lists the requests of a program in virtual time that got no response."""

from pathlib import Path

import pytest

from raftsim.testing import simulate
from tests.testing.virtual.test_simulate import PATH, read_without_keep_alive, write_and_lose_a_response
from tests.web.node import page_output

pytestmark = pytest.mark.integration


@pytest.mark.parametrize(("program", "count"), [(write_and_lose_a_response, 1), (read_without_keep_alive, 0)])
def test_story_lists_only_unanswered_requests(program, count: int, tmp_path: Path) -> None:
    trace = tmp_path / "run.jsonl"
    simulate(program, trace=trace)
    story = str(page_output("story", trace))
    assert story.count("no response") == story.count(f"no response to POST {PATH}") == count
