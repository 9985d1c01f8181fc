"""The program that `agent/verdict_process.py` starts. It reports verdicts until its input is closed.

The page needs no token, but a local cluster is read with its owner's permissions. So the reports omit the cluster's
directory, the list of faults, and with ACLs, the errors from the servers' logs. The last two can name a variable.
"""

import json
import os
import threading
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO

from raftsim.agent.process import DEAD
from raftsim.api_client.client import Client
from raftsim.api_client.tls_options import TlsOptions
from raftsim.local_cluster.cluster import LocalCluster
from raftsim.local_cluster.errors import ClusterError
from raftsim.ops.why.diagnosis import Diagnosis
from raftsim.ops.why.local_paths import without_local_paths
from raftsim.ops.why.monitor import follow, follow_local, verdicts
from raftsim.ops.why.verdict import Verdict
from raftsim.products.facts import RAFTSIM
from raftsim.products.servers import Servers


def main(requests: BinaryIO, responses: BinaryIO, address: str, tls: dict[str, Any], directory: str) -> None:
    """`directory` belongs to the server's local cluster, or is "" if it has none."""
    threading.Thread(target=_exit_at_end_of, args=(requests.fileno(),), daemon=True).start()
    for verdict in verdicts(partial(_diagnoses, address, TlsOptions(**tls), directory)):
        responses.write(json.dumps(verdict and _public(verdict, directory)).encode() + b"\n")
        responses.flush()


def _public(verdict: Verdict, directory: str) -> dict[str, Any]:
    shown = without_local_paths(verdict.plain(), Path(directory)) if directory else verdict.plain()
    del shown["faults"]
    return shown


def _exit_at_end_of(descriptor: int) -> None:
    os.read(descriptor, 1)
    os._exit(0)


def _diagnoses(address: str, tls: TlsOptions, directory: str) -> Iterator[Diagnosis]:
    if directory:
        with suppress(ClusterError):
            cluster = LocalCluster.open(Path(directory))
            if any(node.state() != DEAD for node in cluster.nodes.values()):
                return follow_local(cluster, quotes_logs=not cluster.plan.spec.acl)
    return follow(Servers([Client(address, tls=tls).without_nomad({})], RAFTSIM))
