"""The highlighted button runs exactly the step that the user saw and confirmed."""

from concurrent.futures import Future

import pytest

from raftsim.base.errors import Refused
from raftsim.web.page_actions import page_actions


class Runner:
    script, holds = "", {}

    def __init__(self):
        self.done = []

    def do(self, step, *, follows=False):
        self.done.append((step, follows))
        result = Future()
        result.set_result("done")
        return result


def press(runner, server, **request):
    actions = [{"kind": kind, "server": server} for kind in ("wipe", "start")]
    verdict = {"next": {"label": "Repair", "confirm": "Only continue if the data is lost.", "actions": actions}}
    return page_actions(runner, None, None, None, lambda: verdict)["next"]({"label": "Repair", **request}).result()


def test_confirmation_only_covers_the_step_that_it_was_for():
    runner = Runner()
    key = press(runner, "n2")["question"]["key"]
    assert "question" in press(runner, "n3", confirmed=[key])
    assert runner.done == []
    assert "question" not in press(runner, "n2", confirmed=[key])
    assert runner.done == [({"wipe": "n2"}, False), ({"restart": "n2"}, True)]


@pytest.mark.parametrize(("fields", "why"), [({"label": "Start n1"}, "has changed"), ({"confirmed": "yes"}, "a list")])
def test_outdated_or_malformed_request_is_refused(fields, why):
    with pytest.raises(Refused, match=why):
        press(Runner(), "n2", **fields)
