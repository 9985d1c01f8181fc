"""`raftsim monitor` against a scripted server."""

import base64

import pytest

from tests.cli.stub import Stub
from tests.cli.terminal import run

PATH = "/v1/agent/monitor"
MALFORMED_ERROR = "Error monitoring the log: the response doesn't match Nomad's API\n"


def frame(text: bytes) -> str:
    return f'{{"Data":"{base64.b64encode(text).decode()}","File":"log"}}'


def test_lines_may_be_split_over_frames(stub: Stub) -> None:
    line = "one ä ü\n".encode()
    stub.on("GET", PATH, "{}" + frame(line[:5]) + frame(line[5:]) + "{}\n {}" + frame(b"two\n"))
    assert run("monitor", NOMAD_ADDR=stub.address) == (0, "one ä ü\ntwo\n", "")
    assert stub.asked == [("GET", f"{PATH}?log_level=INFO")]


def test_query_parameters(stub: Stub) -> None:
    stub.on("GET", PATH, "")
    args = ("-log-level=debug", "-log-include-location", "-json", "-server-id", "n1.global", "-token=t")
    assert run("monitor", *args, NOMAD_ADDR=stub.address) == (0, "", "")
    query = "log_level=debug&log_include_location=true&log_json=true&server_id=n1.global"
    assert stub.asked == [("GET", f"{PATH}?{query}")]
    assert stub.requests[0].headers["X-Nomad-Token"] == "t"


@pytest.mark.parametrize(
    "body", ["[]", "nothing of the kind", '{"Data":', '{"Data":"x"}', '{"Data":7}', '{"Data":"a' + "a" * (2 << 20)]
)
def test_malformed_frames_are_an_error(stub: Stub, body: str) -> None:
    stub.on("GET", PATH, body)
    assert run("monitor", NOMAD_ADDR=stub.address) == (1, "", MALFORMED_ERROR)


def test_errors(stub: Stub) -> None:
    stub.on("GET", PATH, "Unknown log level: x", 400)
    refused = "Error monitoring the log: Unexpected response code: 400 (Unknown log level: x)\n"
    assert run("monitor", "-log-level=x", NOMAD_ADDR=stub.address) == (1, "", refused)
    assert run("monitor", "n1", NOMAD_ADDR=stub.address).code == 1
    stub.close()
    code, out, err = run("monitor", NOMAD_ADDR=stub.address)
    assert (code, out) == (1, "")
    assert err.startswith(f"Error monitoring the log: can't reach {stub.address}: ")
