"""`raftsim operator metrics` against a scripted server."""

from tests.cli.stub import Stub
from tests.cli.terminal import run


def test_metrics_are_printed_verbatim(stub: Stub) -> None:
    stub.on("GET", "/v1/metrics", '{"Gauges":[]}')
    stub.on("GET", "/v1/metrics?format=prometheus", "# HELP a a\na 1.0\n")
    command = ("operator", "metrics")
    assert run(*command, NOMAD_ADDR=stub.address) == (0, '{"Gauges":[]}\n', "")
    assert run(*command, "-format=prometheus", NOMAD_ADDR=stub.address) == (0, "# HELP a a\na 1.0\n", "")
    assert run(*command, "-json", NOMAD_ADDR=stub.address) == (0, '{\n    "Gauges": []\n}\n', "")
    stub.on("GET", "/v1/metrics", "Prometheus is not enabled", 415)
    failed = "Error getting metrics: Unexpected response code: 415 (Prometheus is not enabled)\n"
    assert run(*command, NOMAD_ADDR=stub.address) == (1, "", failed)
