"""Runs an earlier commit and records the data that it stores: `python -m tests.compatibility.record_commit COMMIT`.

The commit's own code, from `git archive`, writes every file and describes its contents. See README.md.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from collections.abc import Iterable
from io import BytesIO
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, Request, build_opener

from benchmarks.isolation import isolate
from tests.agent.processes import wait_until
from tests.compatibility.stored import COMMIT_INPUTS, HERE, PLAN_OPTIONS, STORED_HTTP_PORT, extract

REPOSITORY = HERE.parents[1]
SERVERS = {"n1": STORED_HTTP_PORT, "n2": STORED_HTTP_PORT + 10, "n3": STORED_HTTP_PORT + 20}  # with their HTTP ports
PORT_OPTIONS = (f"-http-port={STORED_HTTP_PORT}", f"-rpc-port={STORED_HTTP_PORT + 1}")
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

EXIT_DURING_RECOVERY = """
import os
import sys
from raftsim.cli.main import main
from raftsim.server.storage import quorum_recovery

quorum_recovery._swap_state = lambda *_: os._exit(0)
sys.exit(main(sys.argv[1:]))
"""

RAFT_WITH_OPT_IN_FAULTS = """
import my_raft

class Raft(my_raft.Raft):
    raftsim_features = {"failed_writes": True, "paused_apply": True}
"""


class Recorder:
    """Runs the code of `commit` in the scratch directory `work`, and writes its data to `output`."""

    def __init__(self, commit: str, work: Path, output: Path) -> None:
        self._commit = commit
        self._work = work
        self._output = output
        self._source = work / "source"
        self._home = work / "home"
        self._environment = os.environ | {
            "PYTHONPATH": str(self._source),
            "RAFTSIM_HOME": str(self._home),
            "NOMAD_ADDR": f"http://127.0.0.1:{STORED_HTTP_PORT}",
        }

    def record(self) -> None:
        archive = subprocess.check_output(["git", "-C", REPOSITORY, "archive", self._commit])
        with tarfile.open(fileobj=BytesIO(archive)) as source:
            extract(source, self._source)
        for scenario in COMMIT_INPUTS.glob("*.yaml"):
            shutil.copy(scenario, self._work)
        self._record_simulations()
        self._record_cluster()
        self._save("messages.jsonl", self._python("-m", "tests.compatibility.messages"))
        self._python("-m", "tests.compatibility.interface", self._output)
        if self._includes("71616699"):
            self._python("-c", SAVE_PRODUCT_PLAN)
            (self._output / "product").mkdir()
            shutil.move(self._work / "cluster.json", self._output / "product")
        if self._includes("f5c8ae564"):
            self._python("-c", SAVE_SWARM_PLANS, self._output)
            self._raftsim("run", "failover.yaml", "-tier=agent", "-seed=1", f"-trace={self._output}/agents.jsonl.gz")
            self._raftsim("run", "model.yaml", "-seed=1", f"-trace={self._output}/model.jsonl.gz")
            self._record_recovered_server()
            self._record_interrupted_recovery()
            self._record_grader()
            self._save("runbook.json", self._raftsim("plan", "plan.yaml", *PLAN_OPTIONS, "-runbook"))

    def _record_simulations(self) -> None:
        self._save("plan.json", self._raftsim("plan", "plan.yaml", *PLAN_OPTIONS))
        trace = f"-trace={self._output}/failover.jsonl.gz"
        self._python("-c", RUN_WITH_SMALL_PARTS, "run", "failover.yaml", "-seed=1", trace)
        if self._includes("f72e7d9f"):
            self._raftsim("run", "captions.yaml", "-seed=1", f"-trace={self._output}/captions.jsonl.gz")
            (example,) = self._source.glob("tests/**/my_raft.py")  # Its directory differs between commits.
            shutil.copy(example, self._work)
            trace = f"-trace={self._output}/user-raft.jsonl.gz"
            self._raftsim("test", "my_raft.py", "-seed=0", "-only=replication", trace)

    def _record_grader(self) -> None:
        (self._work / "opt_in.py").write_text(RAFT_WITH_OPT_IN_FAULTS)
        for fault, seed in (("paused-apply", 0), ("failed-writes", 4)):  # A test checks that each seed has its fault.
            self._raftsim("test", "opt_in.py", f"-seed={seed}", f"-trace={self._output}/{fault}.jsonl.gz")
        denies_votes = (self._work / "my_raft.py").read_text().replace(" and up_to_date", " and False")
        (self._work / "denies_votes.py").write_text(denies_votes)
        try:
            self._raftsim("test", "denies_votes.py", "-only=elections", "-seeds=1", "-keep-going", "-dir=.", "-json")
        except subprocess.CalledProcessError as error:
            self._save("baseline.json", error.output.replace(str(self._work), "."))

    def _record_cluster(self) -> None:
        self._raftsim("cluster", "start", "-name=stored", "-acl", "-raft-protocol=3", *PORT_OPTIONS)
        try:
            self._fill_cluster()
        finally:
            self._raftsim("cluster", "stop", "-name=stored")
        self._save("backup.json", self._raftsim("operator", "snapshot", "state", self._output / "backup.snap"))
        self._archive_home(self._output, SERVERS)

    def _record_recovered_server(self) -> None:
        """Record a server after a peers.json recovery, with sessions and restores in both its snapshot and its log."""
        shutil.rmtree(self._home)
        del self._environment["NOMAD_TOKEN"]
        address = f"127.0.0.1:{STORED_HTTP_PORT + 1}"
        raft_dir = self._data_of("n1") / "server/raft"
        (self._output / "recovered").mkdir()
        self._raftsim("cluster", "start", "-name=stored", "-nodes=1", *PORT_OPTIONS)
        try:
            (raft_dir / "peers.json").write_text(json.dumps([address]))
            self._raftsim("cluster", "stop", "-name=stored")
            self._raftsim("cluster", "start", "-name=stored")
            self._raftsim("operator", "snapshot", "save", "early.snap")
            for threshold, min_index, writes in ((20, 1000, 25), (10_000, 2000, 3)):
                self._raftsim("operator", "raft", "compaction", f"-threshold-entries={threshold}")
                self._raftsim("operator", "snapshot", "restore", f"-min-index={min_index}", "early.snap")
                self._python("-c", WRITE_IN_A_SESSION, address, writes)
                wait_until(lambda: any(raft_dir.glob("snapshots/*.snap")))
            self._raftsim("operator", "snapshot", "save", self._output / "recovered/backup.snap")
        finally:
            self._raftsim("cluster", "stop", "-name=stored")
        self._archive_home(self._output / "recovered", ["n1"])

    def _record_interrupted_recovery(self) -> None:
        """Record the recovered server in a second recovery, with two voters, just before it replaces its log."""
        addresses = [f"127.0.0.1:{SERVERS[name] + 1}" for name in ("n2", "n1")]
        data_dir = self._data_of("n1")
        (data_dir / "server/raft/peers.json").write_text(json.dumps(addresses))
        config = data_dir.parent / "agent.json"
        config.write_text(config.read_text().replace("HOME", str(self._home)))  # See _archive_home.
        self._python("-c", EXIT_DURING_RECOVERY, "agent", f"-config={config}")
        (self._output / "interrupted").mkdir()
        self._archive_home(self._output / "interrupted", [])

    def _archive_home(self, directory: Path, servers: Iterable[str]) -> None:
        contents = {name: self._describe_server(name) for name in servers}
        with tarfile.open(directory / "home.tar.xz", "w:xz") as archive:
            for path in self._home.rglob("*.json"):
                path.write_text(path.read_text().replace(str(self._home), "HOME"))
            (self._work / "servers.json").write_text(json.dumps(contents))
            archive.add(self._work / "servers.json", "servers.json")
            archive.add(self._home, "home", filter=lambda file: None if file.name.endswith("agent.log") else file)

    def _fill_cluster(self) -> None:
        token = self._raftsim("acl", "bootstrap", "-json")
        self._save("token.json", token)
        self._environment["NOMAD_TOKEN"] = json.loads(token)["SecretID"]
        self._check_that_the_servers_run_the_commit()

        self._compact_at(20)
        for number in range(25):
            self._raftsim("var", "put", "-force", f"app/{number % 5}", f"number={number}")
        for name in SERVERS:
            wait_until(lambda name=name: any((self._data_of(name) / "server/raft/snapshots").iterdir()))
        self._compact_at(10_000)  # everything below stays in the log

        (self._work / "reader.hcl").write_text(POLICY)
        self._raftsim("acl", "policy", "apply", "reader", "reader.hcl")
        self._raftsim("acl", "token", "create", "-name=dashboard", "-policy=reader")
        if self._includes("71616699"):
            # Roles and namespaces are stored as policies with reserved names.
            self._raftsim("acl", "role", "create", "-name=readers", "-policy=reader")
            self._raftsim("namespace", "apply", "-description=Stored as a policy", "team")
            self._roll_back_a_configuration()
        self._raftsim("var", "put", "app/last", "number=25")
        self._raftsim("operator", "snapshot", "save", self._output / "backup.snap")
        self._save("members.json", self._raftsim("operator", "api", "/v1/operator/raft/configuration"))
        wait_until(lambda: len({self._log_of(name)[-1] for name in SERVERS}) == 1)

    def _check_that_the_servers_run_the_commit(self) -> None:
        version = self._python("-c", "import raftsim; print(raftsim.__file__, raftsim.__version__)").split()
        assert Path(version[0]).is_relative_to(self._source)
        agent = json.loads(self._raftsim("operator", "api", "/v1/agent/self"))
        assert agent["member"]["Tags"]["build"].replace("-dev.", ".dev") == version[1]

    def _roll_back_a_configuration(self) -> None:
        """Stall one follower's disk and demote the other follower, so that the leader has to roll the change back.

        The stalled follower confirms the change, because it responds to heartbeats until it has an entry to write.
        """
        servers = json.loads(self._raftsim("operator", "api", "/v1/operator/raft/configuration"))["Servers"]
        stalled, demoted = (server for server in servers if not server["Leader"])
        (leader,) = (server for server in servers if server["Leader"])
        wait_until(lambda: len({self._log_of(name)[-1] for name in SERVERS}) == 1)
        self._stall_disk(stalled, until=time.monotonic() + 60)
        try:
            self._raftsim("operator", "raft", "demote-peer", f"-address={_url(leader)}", f"-peer-id={demoted['ID']}")
        except subprocess.CalledProcessError:
            pass  # the outcome is unknown; test_stored_commits.py checks that the log has the rollback
        finally:
            self._stall_disk(stalled, until=0)

    def _stall_disk(self, server: dict[str, Any], *, until: float) -> None:
        body = json.dumps({"disk": {"stalled_until": until}}).encode()
        headers = {"X-Nomad-Token": self._environment["NOMAD_TOKEN"]}
        request = Request(f"{_url(server)}/v1/raftsim/fault", body, headers, method="PUT")
        build_opener(ProxyHandler({})).open(request, timeout=10).close()

    def _compact_at(self, entries: int) -> None:
        for port in SERVERS.values():
            options = f"-address=http://127.0.0.1:{port}", f"-threshold-entries={entries}", "-trailing-entries=5"
            self._raftsim("operator", "raft", "compaction", *options)

    def _describe_server(self, name: str) -> dict[str, object]:
        state = self._raftsim("operator", "raft", "state", self._data_of(name))
        return {"state": json.loads(state), "log": [json.loads(line) for line in self._log_of(name)]}

    def _log_of(self, name: str) -> list[str]:
        return self._raftsim("operator", "raft", "logs", self._data_of(name)).splitlines()

    def _data_of(self, name: str) -> Path:
        return self._home / "clusters" / "stored" / name / "data"

    def _includes(self, commit: str) -> bool:
        """Return whether the recorded commit is `commit` or a later one, and so has the formats that `commit` has."""
        command = ["git", "-C", str(REPOSITORY), "merge-base", "--is-ancestor", commit, self._commit]
        return subprocess.run(command, check=False).returncode == 0

    def _save(self, name: str, text: str) -> None:
        (self._output / name).write_text(text)

    def _raftsim(self, *words: object) -> str:
        return self._python("-m", "raftsim", *words)

    def _python(self, *words: object) -> str:
        command = [sys.executable, *map(str, words)]
        return subprocess.check_output(command, cwd=self._work, env=self._environment, text=True, timeout=120)


def _url(server: dict[str, Any]) -> str:
    return f"http://127.0.0.1:{SERVERS[server['Node'].removesuffix('.global')]}"


def main(commit: str) -> None:
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory).resolve()
        output = work / "output"
        output.mkdir()
        Recorder(commit, work, output).record()
        shutil.rmtree(COMMIT_INPUTS / commit, ignore_errors=True)
        shutil.move(output, COMMIT_INPUTS / commit)


if __name__ == "__main__":
    isolate()
    main(sys.argv[1])
