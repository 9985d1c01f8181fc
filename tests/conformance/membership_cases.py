"""Send every membership operation, and observe the response and the resulting configuration."""

import json
from itertools import product

from raftsim.faults.kinds.processes import Crash
from raftsim.scenario.model.operator_calls import CHANGES, Call, change_members, remove_peer, transfer_leadership
from tests.conformance.implementations import PATIENCE_S

SERVER = "n4"
DETECTION_S = 12  # virtual time for every server to notice a crash


def membership(adapter, observe):
    cluster = adapter.cluster

    def state():
        """Return the keyword of the change that leads to the server's current state."""
        configuration = cluster.configuration()
        if SERVER in configuration.voters:
            return "voter"
        return "non-voter" if SERVER in configuration.non_voters else "remove"

    def send(call):
        adapter.settle()
        reply = adapter.send(adapter.leader(), call)
        return {f"{reply.status} {reply.outcome}"}

    def join(server, address):
        """A failed join also has status 200."""
        adapter.settle()
        reply = adapter.send(server, Call("PUT", f"/v1/agent/join?address={address}"))
        facts = {f"{reply.status} {reply.outcome}"}
        if reply.status == 200:
            facts |= {f"{key}: {bool(value)}" for key, value in json.loads(reply.content).items()}
        return facts

    def follower():
        return min(set(cluster.names) - {adapter.leader()})

    def members(server):
        listed = json.loads(adapter.send(server, Call("GET", "/v1/agent/members")).content)["Members"]
        return {f"{member['Name']} is {member['Status']}" for member in listed}

    def compare_members(situation):
        if not adapter.is_live:
            adapter.sleep(DETECTION_S)
        for role, select in ("leader", adapter.leader), ("follower", follower):
            observe(f"members on the {role} {situation}", lambda select=select: members(select()))

    def compare(case, request):
        observe(case, request)
        adapter.settle()
        observe(f"state after {case}", lambda: {state()})

    def reach(wanted):
        def has_arrived():
            if state() != wanted:
                send(changes["non-voter" if state() == "remove" else wanted])
            return state() == wanted

        assert adapter.wait(has_arrived), wanted

    adapter.leader()
    added = cluster.add_peer(within=PATIENCE_S)
    compare("add_peer", lambda: {added.server, added.kind})
    compare("promote_peer", lambda: {cluster.promote_peer(SERVER, within=PATIENCE_S).kind})
    compare("remove_peer", lambda: {cluster.remove_peer(SERVER, within=PATIENCE_S).kind})

    id, address = adapter.target.ids[SERVER], adapter.target.address(SERVER)
    changes = {word: change_members([(op, id, address)]) for word, op in CHANGES.items()}
    for before, (operation, call) in product(CHANGES, {**changes, "delete peer": remove_peer(id)}.items()):
        reach(before)
        compare(f"{operation} after {before}", lambda call=call: send(call))

    joins = {
        "join on the leader": lambda: join(adapter.leader(), address),
        "join on a follower": lambda: join(follower(), address),
        "join on the removed server": lambda: join(SERVER, adapter.target.address(follower())),
    }
    for case, request in joins.items():
        reach("remove")
        compare(case, request)
        assert state() != "remove", case

    for before in ("remove", "non-voter", "voter"):
        reach(before)
        observe(f"transfer after {before}", lambda: send(transfer_leadership(id)))
        adapter.settle()
        observe(f"leader after transfer after {before}", lambda: {f"moved: {adapter.leader() == SERVER}"})

    compare_members("while all are up")
    adapter.inject(Crash(SERVER))
    compare_members("after a crash")
    observe("join a dead server", lambda: join(adapter.leader(), address))
    force_leave = Call("PUT", f"/v1/agent/force-leave?node={SERVER}.global")
    observe("force-leave", lambda: send(force_leave))
    assert adapter.wait(lambda: state() == "remove")
