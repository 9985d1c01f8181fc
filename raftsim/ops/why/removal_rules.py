"""The rules about raftsim servers that were removed on request. Such a server isn't a problem of the cluster."""

from collections.abc import Iterator
from shlex import quote

from raftsim.ops.why.case import Case
from raftsim.ops.why.commands import cluster_command
from raftsim.ops.why.findings import Step
from raftsim.ops.why.roster import Server
from raftsim.ops.why.status_rules import removed_ids
from raftsim.products.observation import Source


def removed_servers(case: Case) -> list[Server]:
    ids = removed_ids(case)
    outsiders = (server for server in case.cluster.servers if not server.listed)
    return [server for server in outsiders if (server.process.id if server.process else server.member.id) in ids]


def removal_advice(case: Case) -> Iterator[Step]:
    given = [seen for seen in case.cluster.observations if seen.source is Source.GIVEN]
    for server in removed_servers(case):
        name, process = case.name(server), server.process
        if server.response:
            command = cluster_command(process, "node", "stop", process.name) if process else ""
            yield Step(f"{name} was removed on request, but is still running. You can stop it", command)
        if [seen.address for seen in given] == [server.api_address] and (address := case.working_address):
            description = f"{name} was removed, so it can't serve your requests. Send them to a member"
            yield Step(description, f"export {case.product.address_variable}={quote(address)}")
