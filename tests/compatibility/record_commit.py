"""Runs an earlier commit and records the data that it stores: `python -m tests.compatibility.record_commit COMMIT`.

The commit's own code, from `git archive`, writes every file and describes its contents. See README.md.
"""

import json
import shutil
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, Request, build_opener

from benchmarks.isolation import isolate
from tests.compatibility import record_since_0_5, record_since_0_6, record_since_0_7
from tests.compatibility.commit_runner import PORT_OPTIONS, SWAP_STATE, CommitRunner
from tests.compatibility.stored import COMMIT_INPUTS, PLAN_OPTIONS, SERVERS, STORED_HTTP_PORT
from tests.polling import wait_until

POLICY = 'namespace "default" { variables { path "app/*" { capabilities = ["read", "list"] } } }'

# A trace only gets a .parts file at 100,000 events. Lower thresholds give the same format in a few kilobytes.
RUN_WITH_SMALL_PARTS = """
import sys
import raftsim.trace.file
from raftsim.cli.main import main

parts = sys.modules[raftsim.trace.file.PartsWriter.__module__]
parts.LONG_EVENTS, parts.PART_EVENTS = 1, 50
sys.exit(main(sys.argv[1:]))
"""

# This writes the cluster.json of a Nomad cluster, without needing Nomad itself.
SAVE_PRODUCT_PLAN = """
from pathlib import Path
try:
    from raftsim.local_cluster.cluster_spec import ClusterSpec, make_plan
except ImportError:  # before 0.3.0
    from raftsim.agent.cluster.plan import ClusterSpec, make_plan

spec = ClusterSpec(program="/usr/local/bin/nomad", pre_vote=False, raft_protocol=3, http_port=0, rpc_port=0)
make_plan(spec, Path("HOME/clusters/nomad")).save(Path("."))
"""

SAVE_SWARM_PLANS = """
import sys
from pathlib import Path
from raftsim.bughunt.agent_swarm import planning
from raftsim.bughunt.plans.plan_file import plan_text
from raftsim.bughunt.swarm import plan_generator

for plan in (plan_generator.generate(1, 5), planning.generate(1, 5)):
    name = f"swarm-{plan.tier}.yaml"
    Path(sys.argv[1], name).write_text(plan_text(plan, name))
"""

WRITE_IN_A_SESSION = """
import asyncio
import sys
from raftsim.client import Client

async def main(address, count):
    async with Client([address]) as client:
        for number in range(int(count)):
            await client.put("app/session", {"number": str(number)})

asyncio.run(main(*sys.argv[1:]))
"""

RAFT_WITH_OPT_IN_FAULTS = """
import my_raft

class Raft(my_raft.Raft):
    raftsim_features = {"failed_writes": True, "paused_apply": True}
"""


class Recorder:
    """Records each format that the runner's commit has."""

    def __init__(self, runner: CommitRunner) -> None:
        self._runner = runner

    def record(self) -> None:
        self._record_simulations()
        self._record_cluster()
        self._runner.save("messages.jsonl", self._runner.python("-m", "tests.compatibility.messages"))
        self._runner.python("-m", "tests.compatibility.interface", self._runner.output)
        if self._runner.includes("71616699"):
            self._runner.python("-c", SAVE_PRODUCT_PLAN)
            (self._runner.output / "product").mkdir()
            shutil.move(self._runner.work / "cluster.json", self._runner.output / "product")
        if self._runner.includes("f5c8ae564"):
            self._runner.python("-c", SAVE_SWARM_PLANS, self._runner.output)
            self._runner.raftsim(
                "run", "failover.yaml", "-tier=agent", "-seed=1", f"-trace={self._runner.output}/agents.jsonl.gz"
            )
            self._runner.raftsim("run", "model.yaml", "-seed=1", f"-trace={self._runner.output}/model.jsonl.gz")
            self._record_recovered_server()
            self._record_interrupted_recovery()
            self._record_grader()
            self._runner.save("runbook.json", self._runner.raftsim("plan", "plan.yaml", *PLAN_OPTIONS, "-runbook"))
        if self._runner.includes("061261702"):
            record_since_0_5.record(self._runner)
        if self._runner.includes("8e799e862"):
            record_since_0_6.record(self._runner)
        if self._runner.includes("72b11cfb4"):
            record_since_0_7.record(self._runner)

    def _record_simulations(self) -> None:
        self._runner.save("plan.json", self._runner.raftsim("plan", "plan.yaml", *PLAN_OPTIONS))
        trace = f"-trace={self._runner.output}/failover.jsonl.gz"
        self._runner.python("-c", RUN_WITH_SMALL_PARTS, "run", "failover.yaml", "-seed=1", trace)
        if self._runner.includes("f72e7d9f"):
            self._runner.raftsim("run", "captions.yaml", "-seed=1", f"-trace={self._runner.output}/captions.jsonl.gz")
            (example,) = self._runner.source.glob("tests/**/my_raft.py")  # Its directory differs between commits.
            shutil.copy(example, self._runner.work)
            trace = f"-trace={self._runner.output}/user-raft.jsonl.gz"
            self._runner.raftsim("test", "my_raft.py", "-seed=0", "-only=replication", trace)

    def _record_grader(self) -> None:
        (self._runner.work / "opt_in.py").write_text(RAFT_WITH_OPT_IN_FAULTS)
        for fault, seed in (("paused-apply", 0), ("failed-writes", 4)):  # A test checks that each seed has its fault.
            self._runner.raftsim("test", "opt_in.py", f"-seed={seed}", f"-trace={self._runner.output}/{fault}.jsonl.gz")
        denies_votes = (self._runner.work / "my_raft.py").read_text().replace(" and up_to_date", " and False")
        (self._runner.work / "denies_votes.py").write_text(denies_votes)
        try:
            self._runner.raftsim(
                "test", "denies_votes.py", "-only=elections", "-seeds=1", "-keep-going", "-dir=.", "-json"
            )
        except subprocess.CalledProcessError as error:
            self._runner.save("baseline.json", error.output.replace(str(self._runner.work), "."))

    def _record_cluster(self) -> None:
        self._runner.raftsim("cluster", "start", "-name=stored", "-acl", "-raft-protocol=3", *PORT_OPTIONS)
        try:
            self._fill_cluster()
        finally:
            self._runner.raftsim("cluster", "stop", "-name=stored")
        self._runner.save(
            "backup.json", self._runner.raftsim("operator", "snapshot", "state", self._runner.output / "backup.snap")
        )
        self._runner.archive_home(self._runner.output, SERVERS)

    def _record_recovered_server(self) -> None:
        """Record a server after a peers.json recovery, with sessions and restores in both its snapshot and its log."""
        shutil.rmtree(self._runner.home)
        del self._runner.environment["NOMAD_TOKEN"]
        address = f"127.0.0.1:{STORED_HTTP_PORT + 1}"
        raft_dir = self._runner.data_of("n1") / "server/raft"
        (self._runner.output / "recovered").mkdir()
        self._runner.raftsim("cluster", "start", "-name=stored", "-nodes=1", *PORT_OPTIONS)
        try:
            (raft_dir / "peers.json").write_text(json.dumps([address]))
            self._runner.raftsim("cluster", "stop", "-name=stored")
            self._runner.raftsim("cluster", "start", "-name=stored")
            self._runner.raftsim("operator", "snapshot", "save", "early.snap")
            for threshold, min_index, writes in ((20, 1000, 25), (10_000, 2000, 3)):
                self._runner.raftsim("operator", "raft", "compaction", f"-threshold-entries={threshold}")
                self._runner.raftsim("operator", "snapshot", "restore", f"-min-index={min_index}", "early.snap")
                self._runner.python("-c", WRITE_IN_A_SESSION, address, writes)
                wait_until(lambda: any(raft_dir.glob("snapshots/*.snap")))
            self._runner.raftsim("operator", "snapshot", "save", self._runner.output / "recovered/backup.snap")
        finally:
            self._runner.raftsim("cluster", "stop", "-name=stored")
        self._runner.archive_home(self._runner.output / "recovered", ["n1"])

    def _record_interrupted_recovery(self) -> None:
        """Record the recovered server in a second recovery, with two voters, just before it replaces its log."""
        addresses = [f"127.0.0.1:{SERVERS[name] + 1}" for name in ("n2", "n1")]
        data_dir = self._runner.data_of("n1")
        (data_dir / "server/raft/peers.json").write_text(json.dumps(addresses))
        self._runner.restore_paths()
        self._runner.interrupt_at(SWAP_STATE, "agent", f"-config={data_dir.parent / 'agent.json'}")
        self._runner.archive_home(self._runner.output / "interrupted", [])

    def _fill_cluster(self) -> None:
        token = self._runner.raftsim("acl", "bootstrap", "-json")
        self._runner.save("token.json", token)
        self._runner.environment["NOMAD_TOKEN"] = json.loads(token)["SecretID"]
        self._check_that_the_servers_run_the_commit()

        self._compact_at(20)
        for number in range(25):
            self._runner.raftsim("var", "put", "-force", f"app/{number % 5}", f"number={number}")
        for name in SERVERS:
            wait_until(lambda name=name: any((self._runner.data_of(name) / "server/raft/snapshots").iterdir()))
        self._compact_at(10_000)  # everything below stays in the log

        (self._runner.work / "reader.hcl").write_text(POLICY)
        self._runner.raftsim("acl", "policy", "apply", "reader", "reader.hcl")
        self._runner.raftsim("acl", "token", "create", "-name=dashboard", "-policy=reader")
        if self._runner.includes("71616699"):
            # Roles and namespaces are stored as policies with reserved names.
            self._runner.raftsim("acl", "role", "create", "-name=readers", "-policy=reader")
            self._runner.raftsim("namespace", "apply", "-description=Stored as a policy", "team")
            self._roll_back_a_configuration()
        self._runner.raftsim("var", "put", "app/last", "number=25")
        self._runner.raftsim("operator", "snapshot", "save", self._runner.output / "backup.snap")
        self._runner.save("members.json", self._runner.raftsim("operator", "api", "/v1/operator/raft/configuration"))
        wait_until(lambda: len({self._runner.log_of(name)[-1] for name in SERVERS}) == 1)

    def _check_that_the_servers_run_the_commit(self) -> None:
        version = self._runner.python("-c", "import raftsim; print(raftsim.__file__, raftsim.__version__)").split()
        assert Path(version[0]).is_relative_to(self._runner.source)
        agent = json.loads(self._runner.raftsim("operator", "api", "/v1/agent/self"))
        assert agent["member"]["Tags"]["build"].replace("-dev.", ".dev") == version[1]

    def _roll_back_a_configuration(self) -> None:
        """Stall one follower's disk and demote the other follower, so that the leader has to roll the change back.

        The stalled follower confirms the change, because it responds to heartbeats until it has an entry to write.
        """
        servers = json.loads(self._runner.raftsim("operator", "api", "/v1/operator/raft/configuration"))["Servers"]
        stalled, demoted = (server for server in servers if not server["Leader"])
        (leader,) = (server for server in servers if server["Leader"])
        wait_until(lambda: len({self._runner.log_of(name)[-1] for name in SERVERS}) == 1)
        self._stall_disk(stalled, until=time.monotonic() + 60)
        try:
            self._runner.raftsim(
                "operator", "raft", "demote-peer", f"-address={_url(leader)}", f"-peer-id={demoted['ID']}"
            )
        except subprocess.CalledProcessError:
            pass  # the outcome is unknown; test_stored_commits.py checks that the log has the rollback
        finally:
            self._stall_disk(stalled, until=0)

    def _stall_disk(self, server: dict[str, Any], *, until: float) -> None:
        body = json.dumps({"disk": {"stalled_until": until}}).encode()
        headers = {"X-Nomad-Token": self._runner.environment["NOMAD_TOKEN"]}
        request = Request(f"{_url(server)}/v1/raftsim/fault", body, headers, method="PUT")
        build_opener(ProxyHandler({})).open(request, timeout=10).close()

    def _compact_at(self, entries: int) -> None:
        for port in SERVERS.values():
            options = f"-address=http://127.0.0.1:{port}", f"-threshold-entries={entries}", "-trailing-entries=5"
            self._runner.raftsim("operator", "raft", "compaction", *options)


def _url(server: dict[str, Any]) -> str:
    return f"http://127.0.0.1:{SERVERS[server['Node'].removesuffix('.global')]}"


def main(commit: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory).resolve()
        output = work / "output"
        output.mkdir()
        runner = CommitRunner(commit, work, output)
        runner.check_out()
        Recorder(runner).record()
        shutil.rmtree(COMMIT_INPUTS / commit, ignore_errors=True)
        shutil.move(output, COMMIT_INPUTS / commit)


if __name__ == "__main__":
    isolate()
    main(sys.argv[1])
