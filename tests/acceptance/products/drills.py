"""The drills, outages and runbooks on the real products. A trainee repairs each drill with the product's commands."""

import json
import os
import re
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from raftsim.products.registry import PRODUCTS as FACTS
from tests.acceptance.products.states import Row
from tests.cli.real_products import wait_until
from tests.cli.terminal import COMMAND
from tests.polling import TimedOut

OUTAGES = {  # the arguments of each run, and words that its output must have
    "etcd": {
        # The elections end as soon as the server that reaches both of the others wins one.
        "outages/cloudflare-2020": r"(?s)(LEADER.*){2}PASS",
        "outages/cloudflare-2020 -set=cluster.prevote=true": r"PASS .* 1 election,",
        "outages/etcd-deaf-follower": r"(?s)(LEADER.*){3}PASS",
        "outages/etcd-deaf-follower -set=cluster.prevote=true": r"PASS .* 1 election,",
        "outages/etcd-add-before-remove -set=needs=[]": "unhealthy cluster",
    },
    "nomad": {"outage-recovery": "PASS", "rolling-restart": "PASS"},
    "consul": {
        "outages/consul-rolling-reboot -set=optional=[dead_after]": "PASS",
        # The outage always lasts 20 s. Whether the repair then works depends on a race in Consul.
        # Either way, a short-lived leader can split the time without a leader into several periods.
        "outages/k8s-new-addresses -set=needs=[]": (
            r"run 20 s\n((?!.*LEADER).*\n)*.*operator put .* = n1 .*\n(.*\n)*"
            r"No leader for [2-9]\d(\.\d)? s\b.*\n(PASS|FAIL .*until \{leader: one\} timed out)"
        ),
        "outages/k8s-new-addresses -set=cluster.retry_join=true": "PASS",
        "outage-recovery": "PASS",
        "outages/roblox-2021": "doesn't support disk: slow, disk: repair, transfer",
    },
}


class Terminal:
    """The trainee's other terminal."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.env = {**os.environ, "RAFTSIM_HOME": str(folder)}

    def type(self, command: str) -> str:
        """Waits until the command succeeds, as a trainee tries again."""
        script = f'raftsim() {{ {shlex.join(COMMAND)} "$@"; }}; eval "$(raftsim cluster env)"; {command}'
        said: list[str] = []

        def succeeds() -> bool:
            done = subprocess.run(
                ["bash", "-c", script], env=self.env, cwd=self.folder, capture_output=True, text=True, check=False
            )
            said[:] = [done.stdout + done.stderr]
            return not done.returncode

        try:
            wait_until(succeeds, within_s=60)
        except TimedOut:
            raise TimeoutError(f"{command}: {said[0]}") from None
        return said[0]

    def nodes(self, process: str) -> list[str]:
        return [
            one["name"] for one in json.loads(self.type("raftsim cluster status -json")) if one["process"] == process
        ]

    def remove(self, product: str, name: str) -> str:
        """Remove a server with the command of the runbooks."""
        listed = self.type(FACTS[product].members)
        plan = json.loads(next(self.folder.glob("clusters/*/cluster.json")).read_text())
        id = next(node["id"] for node in plan["nodes"] if node["name"] == name)
        if product == "etcd":
            id = re.findall(rf"(\w+), started, {name},", listed)[0]
        assert id in listed
        self.type(command := FACTS[product].remove(id))
        return command

    @contextmanager
    def running(self, *words: str) -> Iterator[subprocess.Popen[str]]:
        """Yields once the command has told its variables."""
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen([*COMMAND, *words], env=self.env, text=True, **pipes) as process:
            try:
                assert any("Ctrl-C" in line for line in process.stdout)
                yield process
            finally:
                process.terminate()


def drill(folder: Path, product: str, name: str) -> Iterator[Row]:
    terminal = Terminal(folder)
    with terminal.running("drill", name, f"-on={product}", "-seed=1", "-limit=3m") as process:
        if name == "leader-isolated":
            wait_until(
                lambda: any('"cuts": [[' in path.read_text() for path in folder.glob("clusters/*/*/faults.json"))
            )
            terminal.type("sleep 5; " + (typed := "raftsim cluster heal"))
        else:
            wait_until(lambda: len(terminal.nodes("dead")) == 2)
            first, second = terminal.nodes("dead")
            if name == "lost-quorum":
                terminal.type(f"raftsim cluster node restart {first}")
            else:
                terminal.remove(product, first)
            typed = terminal.remove(product, second)
        result = process.stdout.read()
    is_graded = "Grade           A" in result and "doesn't log requests" in result
    yield Row(f"drill {name}", " ".join(result.split()[-18:]), typed, is_graded and not [*folder.glob("clusters/*")])


def outage(_folder: Path, product: str, arguments: str) -> Iterator[Row]:
    command = [*COMMAND, "run", *arguments.split(), "-live", f"-on={product}", "-seed=1"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    said = done.stdout + done.stderr * (not done.stdout)
    ending = "; ".join(line for line in said.splitlines()[-4:] if not line.startswith(("Replay", " ")))
    yield Row(arguments, ending, OUTAGES[product][arguments], bool(re.search(OUTAGES[product][arguments], said)))


def backup(folder: Path) -> Iterator[Row]:
    """docs/how-to/back-up-and-restore.md, with the command of Nomad."""
    terminal = Terminal(folder)
    with terminal.running("demo", "-on=nomad"):
        for command in (
            "var put -force app/db user=alice",
            "operator snapshot save x.snap",
            "var put -force app/other a=b",
        ):
            terminal.type(f"nomad {command}")
        terminal.type(restore := "nomad operator snapshot restore x.snap")
        listed = terminal.type("nomad var list")
        yield Row("a restore", "later writes are gone", restore, "app/db" in listed and "app/other" not in listed)
        terminal.type("raftsim cluster node kill leader")
        terminal.type("nomad var put -force app/db user=bob")
        told = terminal.type("raftsim explain clusters/*/*/agent.log || true")
        yield Row("the logs after a kill", told[:200], "raftsim explain", "n1" in told or "n2" in told)
