"""A policy's JobACL needs a command that the previous release can't read."""

import json

import pytest

from raftsim.agent.config_values import new_gossip_key
from raftsim.agent_sim.world import AgentWorld
from tests.agent_sim.steps import request, wait_for

POLICY = "/v1/acl/policy/web"


@pytest.mark.parametrize(("peer_protocol", "is_stored"), [(10, False), (11, True)])
def test_job_is_stored_once_every_member_can_read_it(peer_protocol, is_stored):
    with AgentWorld(config={"acl.enabled": True, "server.encrypt": new_gossip_key()}) as world:
        wait_for(world, world.leader, 30)
        world.crash("n3")
        world.configure("n3", {"raftsim.peer_protocol": peer_protocol})
        world.restart("n3")
        world.run(5)
        token = request(world, "n1", "/v1/acl/bootstrap", "POST")["SecretID"]
        request(world, "n1", POLICY, "PUT", json.dumps({"Name": "web", "JobACL": {"Namespace": "a"}}), token)
        assert (request(world, "n2", POLICY, token=token)["JobACL"] is not None) == is_stored
