"""Send every membership operation, and observe the response and the resulting configuration."""

from __future__ import annotations

from itertools import product

from raftsim.faults.kinds.processes import Crash
from raftsim.scenario.model.operator_calls import CHANGES, Call, change_members, remove_peer, transfer_leadership
from tests.conformance.implementations import PATIENCE_S

SERVER = "n4"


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

    compare("join", lambda: send(Call("PUT", f"/v1/agent/join?address={address}")))
    assert state() != "remove"

    for before in ("remove", "non-voter", "voter"):
        reach(before)
        observe(f"transfer after {before}", lambda: send(transfer_leadership(id)))
        adapter.settle()
        observe(f"leader after transfer after {before}", lambda: {f"moved: {adapter.leader() == SERVER}"})

    adapter.inject(Crash(SERVER))
    force_leave = Call("PUT", f"/v1/agent/force-leave?node={SERVER}.global")
    observe("force-leave", lambda: send(force_leave))
    assert adapter.wait(lambda: state() == "remove")
