"""Runs the cases that have a time limit against simulated agents, whose response times don't depend on load."""

import pytest

from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import settle
from tests.http.cases.case import all_cases
from tests.http.cases.play import Play
from tests.http.cases.states import World
from tests.http.cases.wire import Answer

TIMED = [case for case in all_cases() if case.within is not None]


class LeaderlessWorld(World):
    """The state `no-leader`, in which one follower of three servers is left."""

    def __init__(self, agents):
        self.names = {}
        self._agents = agents
        leader, self._survivor, follower = settle(agents)
        agents.crash(leader)
        agents.crash(follower)
        assert agents.run_until(lambda: agents.status(self._survivor)["leader"] is None, 60)

    def address(self, to):
        assert to == "any"
        return self._agents.url(self._survivor)

    def ask(self, address, method, target, headers, body, **_):
        async def program(context):
            began = self._agents.now
            async with (
                context.http(headers=headers) as http,
                http.request(method, address + target, data=body) as reply,
            ):
                content = await reply.read()
            found = {name.lower(): value for name, value in reply.headers.items()}
            return Answer(reply.status, found, content, self._agents.now - began)

        return self._agents.call(program)


@pytest.mark.parametrize("case", TIMED, ids=lambda case: case.id)
def test_response_arrives_in_time(case):
    assert case.at == "no-leader"
    with AgentWorld(config={"server.raft_protocol": case.dialect}) as agents:
        Play(case, LeaderlessWorld(agents)).run()
