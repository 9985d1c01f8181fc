"""Real agents that a test starts one by one, and asks for the members that they know."""

import json
from pathlib import Path
from typing import Any

from raftsim.agent.free_ports import free_ports
from tests.agent.processes import get


class Machines:
    """Agents n1, n2, ..., each with its own configuration file, directory and ports."""

    def __init__(self, directory: Path, count: int) -> None:
        self.directory = directory
        ports = free_ports("127.0.0.1", 2 * count)
        self.http = [f"127.0.0.1:{port}" for port in ports[:count]]
        self.rpc = [f"127.0.0.1:{port}" for port in ports[count:]]

    def agent(self, number: int, *join: int, expect: int = 0, interval: str = "200ms", **more: Any) -> list[str]:
        """The command line of agent `number`, with the agents `join` in its `retry_join`."""
        name = f"n{number}"
        server = {"retry_join": [self.rpc[other - 1] for other in join], "retry_interval": interval}
        document = {
            "name": name,
            "data_dir": str(self.directory / name),
            "ports": {"http": int(self.http[number - 1].split(":")[1]), "rpc": int(self.rpc[number - 1].split(":")[1])},
            "server": {"enabled": True, "raft_protocol": 3, "bootstrap_expect": expect, "server_join": server},
            **more,
        }
        path = self.directory / f"{name}.json"
        path.write_text(json.dumps(document))
        return ["agent", f"-config={path}"]

    def peers(self, number: int) -> dict[str, bool]:
        """The members in the configuration, by name, and whether they vote, as agent `number` reports them."""
        found = self.asked(number, "/v1/operator/raft/configuration")
        return {server["Node"]: server["Voter"] for server in found["Servers"]} if found else {}

    def addresses(self, number: int) -> list[str]:
        return self.asked(number, "/v1/status/peers") or []

    def statuses(self, number: int) -> dict[str, str]:
        found = self.asked(number, "/v1/agent/members")
        return {member["Name"]: member["Status"] for member in found["Members"]}

    def asked(self, number: int, path: str) -> Any:
        """The JSON response, None if the agent does not respond yet or has no leader."""
        try:
            code, body = get(self.http[number - 1], path)
        except OSError:
            return None
        return json.loads(body) if code == 200 else None
