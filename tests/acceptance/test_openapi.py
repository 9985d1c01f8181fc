"""The OpenAPI document is valid and complete, and three real servers answer as it describes."""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import Any
from urllib.request import urlopen

import pytest

from raftsim.http import routes
from raftsim.http.endpoints import openapi
from raftsim.http.endpoints.nomad_stubs import absent_routes
from raftsim.local_cluster.cluster import LocalCluster

Document = dict[str, Any]
CHECKS = "status_code_conformance,content_type_conformance,response_headers_conformance,response_schema_conformance"
LAST = ("removePeer", "changeMembers", "cutLinks")  # run last: a removed or isolated server answers no other request
STREAMS = ("monitor", "events", "raftEvents", "nodes")  # their responses never end, or come after the longest wait
BREAKS = ("changeFaults",)  # a server with injected faults may answer no other request
EXAMPLES = 2  # random requests for each operation, besides those with the limits of every parameter


@pytest.fixture
def document() -> Document:
    found: Document = json.loads(openapi._document())
    return found


@pytest.mark.integration
def test_document_is_valid(document: Document) -> None:
    pytest.importorskip("openapi_spec_validator").validate(document)


def test_every_route_is_documented(document: Document) -> None:
    paths = {re.sub(r"{\w+}", "", path) for path in document["paths"]}
    actions = {path for path in paths if path.startswith(("/v1/operator/raft/", "/v1/operator/keyring/"))}
    assert len(actions) == 6
    routed = set(routes.ROUTES)
    undescribed = {path for path, _ in absent_routes()} - {"/v1/nodes"}
    undescribed |= {"/v1/operator/raft/", "/v1/operator/keyring/", "/ui/"}
    assert paths - actions == routed - undescribed


def test_operation_ids_are_unique(document: Document) -> None:
    names = [operation["operationId"] for path in document["paths"].values() for operation in path.values()]
    assert len(set(names)) == len(names)


@pytest.mark.integration
@pytest.mark.live
def test_responses_conform_to_document(document: Document, cluster: LocalCluster, tmp_path: Path) -> None:
    [server, *_] = cluster.status()
    with urlopen(f"http://{server.http_address}/v1/raftsim/openapi.json", timeout=10) as answer:
        assert json.load(answer) == document
    parameters = document["components"]["parameters"]
    parameters["wait"]["schema"]["pattern"] = "^[0-9]ms$"  # keeps blocking queries short
    parameters["index"]["schema"]["maximum"] = 1  # every server has passed this index
    (tmp_path / "openapi.json").write_text(json.dumps(document))
    drive(tmp_path, server.http_address, *(f"--exclude-operation-id={name}" for name in LAST + STREAMS + BREAKS))
    drive(tmp_path, server.http_address, *(f"--include-operation-id={name}" for name in LAST))


def drive(directory: Path, address: str, *operations: str) -> None:
    """Call the operations of the document, with values from its schemas and from earlier responses."""
    options = [
        f"--max-examples={EXAMPLES}",
        f"--checks={CHECKS}",
        "--phases=coverage,fuzzing",
        "--mode=positive",
        "--seed=1",
        "--header=Accept-Encoding: identity",  # some compressed responses have no Content-Type, as in Nomad
    ]
    result = subprocess.run(
        [sys.executable, "-m", "schemathesis.cli", "run", "openapi.json", f"--url=http://{address}",
         *options, *operations, "--warnings=off", "--continue-on-failure", "--no-color"],
        cwd=directory, capture_output=True, text=True, timeout=100, check=False,
    )  # fmt: skip
    assert result.returncode == 0, result.stdout
