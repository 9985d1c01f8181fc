"""Runs a case: sends its requests in order and checks the last response."""

import json
import re
import socket
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from typing import Any, Final

from raftsim.local_cluster.cluster_spec import NodePlan
from tests.http.cases.archives import changed, check_archive
from tests.http.cases.case import ABSENT, Case, Step
from tests.http.cases.match import Mismatch, Tag, check, expect
from tests.http.cases.states import States, World
from tests.http.cases.streams import check_stream
from tests.http.cases.wire import Answer, unasked
from tests.polling import TimedOut, wait_until

EVENTUALLY_S: Final = 30.0
_PLACE: Final = re.compile(r"<([a-z_]+(?:\.[A-Za-z_]+)*)([+-]\d+)?>")
_ARCHIVE: Final = "GET /v1/operator/snapshot"


def play(case: Case, states: States) -> None:
    """Raises Mismatch for a wrong response, and Unavailable if the state of the case cannot be built."""
    world = states.world(*world_of(case))
    try:
        Play(replace(case, within=None), world).run()  # See test_response_times.py.
    finally:
        if case.breaks:
            world.repair()


def world_of(case: Case) -> tuple[str, int]:
    """The state and the raft protocol. Slow cases have their own server, because other cases would disturb them."""
    return "single-waits" if case.waits and case.at == "single" else case.at, case.dialect


class Play:
    """One case in one world. Names such as `leader` are resolved at their first use and then stay the same."""

    def __init__(self, case: Case, world: World) -> None:
        self._case = case
        self._world = world
        self._servers: dict[str, NodePlan] = {}
        self._answers: dict[str, Any] = {}

    def run(self) -> None:
        for step in self._case.first:
            self._take(step)
        case = self._case
        time.sleep(case.rest_s)
        wanted = {key: self._filled(getattr(case, key)) for key in ("has", "text", "like", "json", "part", "stream")}

        def matches() -> bool:
            self._check(self._main(), wanted)
            return True

        if not case.eventually:
            matches()
            return
        try:
            wait_until(matches, "the expected response", within_s=EVENTUALLY_S, interval_s=0.05, retry_on=Mismatch)
        except TimedOut as error:
            raise Mismatch(str(error)) from error

    # requests

    def _main(self) -> Answer:
        case = self._case
        if case.unasked:
            return self._unasked()
        request = self._request(case.step, None if case.stream is None else case.stream["s"])
        if not case.meanwhile:
            return request()
        with ThreadPoolExecutor(1) as pool:
            answer = pool.submit(request)
            for step in case.meanwhile:
                time.sleep(step.in_s)
                self._take(step)
            return answer.result()

    def _unasked(self) -> Answer:
        """The response to a silent connection while another silent one is open."""
        address = self._world.address("any")
        host, _, port = address.rpartition(":")
        with socket.create_connection((host, int(port))):
            try:
                return unasked(address)
            except (TimeoutError, ConnectionError) as error:
                raise Mismatch(f"no response: {error}") from None

    def _take(self, step: Step) -> None:
        answer = self._request(step, None)()
        if step.status is not None:
            expect(answer.status == step.status, f"the status of {step.ask}", answer, step.status)
        if step.name:
            self._answers[step.name] = answer.value()

    def _request(self, step: Step, read_s: float | None) -> Callable[[], Answer]:
        method, target = self._filled(step.ask).split(" ", 1)
        headers = self._filled(dict(step.headers))
        body = self._filled(step.send).encode() if step.send is not None else None
        if step.archive:
            taken = self._world.donor.request(_ARCHIVE)
            expect(taken.status == 200, _ARCHIVE, taken, 200)
            body = changed(taken.body, step.archive)
        if step.long is not None:
            body = json.dumps({"Items": {"k": "x" * step.long}}).encode()
        if body is None and method in ("PUT", "POST", "PATCH"):
            body = b""
        address = self._server(step.to).http_address if step.to != "any" else self._world.address("any")
        return lambda: self._world.ask(address, method, target, headers, body, read_s=read_s)

    # names

    def _server(self, who: str) -> NodePlan:
        if who not in self._servers:
            self._servers[who] = self._world.server(who)
        return self._servers[who]

    def _filled(self, value: Any) -> Any:
        """`value` with all `<word>` replaced."""
        match value:
            case str():
                return _PLACE.sub(self._found, value)
            case Mapping():
                return {key: self._filled(item) for key, item in value.items()}
            case list():
                return [self._filled(item) for item in value]
            case Tag():
                return type(value)(self._filled(value.told))
        return value

    def _found(self, place: re.Match[str]) -> str:
        name, *keys = place[1].split(".")
        if place[1] in self._world.names:
            return self._world.names[place[1]]
        if name in self._answers:
            found = self._answers[name]
            for key in keys:
                found = found[key]
            return str(found + int(place[2]) if place[2] else found)
        plan = self._server(name)
        return {"id": plan.id, "addr": plan.rpc_address, "name": f"{plan.name}.global"}[keys[0]]

    # checks

    def _check(self, answer: Answer, wanted: Mapping[str, Any]) -> None:
        case = self._case
        expect(answer.status == case.status, "the status", (answer.status, answer.body[:300]), case.status)
        for name, value in wanted["has"].items():
            found = answer.headers.get(name.lower())
            if value is ABSENT:
                expect(found is None, name, found, "absent")
            else:
                check(found, value, name)
        if case.text is not None:
            expect(answer.body == wanted["text"].encode(), "the body", answer.body[:500], wanted["text"])
        if case.like is not None:
            expect(re.search(wanted["like"], answer.body.decode()), "the body", answer.body[:500], wanted["like"])
        if case.json is not ...:
            check(answer.value(), wanted["json"])
        if case.part is not ...:
            check(answer.value(), wanted["part"], part=True)
        for condition in case.holds:
            self._check_condition(condition, answer)
        if case.stream is not None:
            check_stream(answer.body, wanted["stream"])
        if case.within is not None:
            expect(answer.took_s <= case.within, "the time", answer.took_s, f"at most {case.within}")
        if case.after is not None:
            expect(answer.took_s >= case.after, "the time", answer.took_s, f"at least {case.after}")

    def _check_condition(self, condition: str, answer: Answer) -> None:
        names = {**self._answers, "headers": answer.headers, "raw": answer.body, "check_archive": check_archive}
        if re.search(r"\bbody\b", condition):
            names["body"] = answer.value()
        try:
            right = eval(self._filled(condition), names)
        except (KeyError, TypeError, IndexError) as error:
            raise Mismatch(f"{condition}: {error!r} in {answer.body[:500]!r}") from None
        expect(right, "the answer", answer.body[:500], condition)
