"""The environment variables that keep requests to local clusters away from proxies and other clusters."""

import pytest

from raftsim.agent.client_environment import client_environment, reach_loopback

LOCAL = "127.0.0.1,localhost"


@pytest.mark.parametrize(
    ("given", "upper", "lower"),
    [
        ({"HTTP_PROXY": "p"}, LOCAL, LOCAL),
        ({"all_proxy": "p", "no_proxy": "a, localhost"}, "a,localhost,127.0.0.1", "a,localhost,127.0.0.1"),
        ({"https_proxy": "p", "NO_PROXY": "a", "no_proxy": "b"}, f"a,{LOCAL}", f"b,{LOCAL}"),
        ({"http_proxy": "p", "NO_PROXY": "*"}, "*", "*"),
        ({"http_proxy": "p", "NO_PROXY": "a,*"}, f"a,*,{LOCAL}", f"a,*,{LOCAL}"),
    ],
)
def test_no_proxy_includes_loopback_in_upper_and_lower_case(given: dict[str, str], upper: str, lower: str) -> None:
    assert reach_loopback(given) == {"NO_PROXY": upper, "no_proxy": lower}


def test_nothing_is_set_without_a_proxy() -> None:
    assert reach_loopback({"NO_PROXY": "a", "http_proxy": ""}) == {}


def test_inherited_nomad_variables_are_cleared(monkeypatch: pytest.MonkeyPatch) -> None:
    address = {"NOMAD_ADDR": "https://127.0.0.1:4646"}
    assert client_environment(address["NOMAD_ADDR"]) == address
    other = ("NOMAD_ADDR", "NOMAD_REGION", "NOMAD_CACERT", "NOMAD_CAPATH", "NOMAD_TLS_SERVER_NAME", "NOMAD_TOKEN")
    for name in other:
        monkeypatch.setenv(name, "of another cluster")
    assert client_environment(address["NOMAD_ADDR"], NOMAD_CACERT="ca.pem") == address | {
        "NOMAD_REGION": "",
        "NOMAD_CACERT": "ca.pem",
        "NOMAD_CAPATH": "",
        "NOMAD_TLS_SERVER_NAME": "",
    }
