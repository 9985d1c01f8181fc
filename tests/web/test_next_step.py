"""The highlighted button runs exactly the step that the user saw and confirmed."""

from concurrent.futures import Future
from unittest.mock import patch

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


def button(runner, server):
    actions = [{"kind": kind, "server": server} for kind in ("wipe", "start")]
    step = {"label": "Repair", "text": f"Delete {server}'s data.", "confirm": "Only if it's lost.", "actions": actions}
    action = page_actions(runner, None, None, None, lambda: {"next": step})["next"]
    return lambda **request: action({"label": "Repair", **request})


def press(runner, server, **request):
    return button(runner, server)(**request).result()


def test_question_says_what_the_step_does():
    assert press(Runner(), "n2")["question"]["consequences"] == ["Delete n2's data.", "Only if it's lost."]


def test_second_tab_cannot_repeat_a_wipe_while_the_verdict_lags():
    runner, wipe = Runner(), Future()
    click = button(runner, "n2")
    first_key, second_key = (click().result()["question"]["key"] for _ in range(2))
    with patch.object(runner, "do", return_value=wipe):
        first = click(confirmed=[first_key])
    with pytest.raises(Refused, match="still running"):
        click(confirmed=[second_key]).result()
    wipe.set_result("wiped n2")
    assert first.result()["told"] == "wiped n2, done"
    assert "question" in click(confirmed=[second_key]).result()
    assert runner.done == [({"restart": "n2"}, True)]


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
