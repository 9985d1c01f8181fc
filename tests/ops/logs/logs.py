"""Logs for tests: recordings of real servers, and lines that a test writes.

`recorded/` has the known lines of Nomad 1.11.3, Consul 1.7.3, Vault 2.0.1 and etcd 3.4.23, without most repeats. The
name of a file tells what was done to the three servers.
"""

from pathlib import Path

from raftsim.ops.logs.diagnosis.advice import steps_for
from raftsim.ops.logs.diagnosis.diagnose import diagnose
from raftsim.ops.logs.read_logs import read_logs

RECORDED = Path(__file__).parent / "recorded"


def recorded(name):
    """The lines of each server."""
    lines = {}
    for line in (RECORDED / f"{name}.log").read_text().splitlines():
        server, _, text = line.partition(" | ")
        lines.setdefault(server, []).append(text)
    return lines


def written(directory, logs):
    paths = [directory / f"{server}.log" for server in logs]
    for path, lines in zip(paths, logs.values(), strict=True):
        path.write_text("".join(f"{line}\n" for line in lines))
    return [str(path) for path in paths]


def explained(directory, logs):
    return diagnose(read_logs(written(directory, logs)))


def causes(directory, logs):
    return [conclusion.cause.id for conclusion in explained(directory, logs)]


def advice(conclusion):
    return " ".join(step.as_line() for step in steps_for(conclusion))


def at(second, message, module="nomad.raft"):
    """A line of that second after 10:00."""
    minutes, seconds = divmod(second, 60)
    return f"2024-03-01T{10 + int(minutes // 60)}:{int(minutes % 60):02}:{seconds:06.3f}Z [WARN]  {module}: {message}"


def address(k):
    return f"10.0.0.{k}:4647"


def role(k, name, more=""):
    return f'entering {name} state: node="Node at {address(k)} [{name.title()}]" {more}'.replace(
        "node=", "node=" if name == "candidate" else f"{name}="
    )


def timeout(leader=None):
    return f"heartbeat timeout reached, starting election: last-leader-addr={address(leader) if leader else ''}"


def late(k, duration="501ms"):
    return f"failed to contact: server-id={address(k)} time={duration}"


def failed(k, error):
    return f'failed to make requestVote RPC: target="{{Voter {address(k)} {address(k)}}}" error="{error}"'


def config(*voters):
    servers = " ".join(f"{{Suffrage:Voter ID:{address(k)} Address:{address(k)}}}" for k in voters)
    return f'initial configuration: index=9 servers="[{servers}]"'


STEPS_DOWN = "failed to contact quorum of nodes, stepping down"
NOT_WON = "Election timeout reached, restarting election"


def incidents(directory, logs):
    """Return the conclusions about incidents, including those that are listed under another cause."""
    conclusions = [one for conclusion in explained(directory, logs) for one in (conclusion, *conclusion.related)]
    return [conclusion for conclusion in conclusions if conclusion.incident]
