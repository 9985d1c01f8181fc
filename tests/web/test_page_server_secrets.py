"""With ACLs enabled, the web UI's events require its token and contain no secrets."""

import json
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from raftsim.cli.page.demo_page import serve_simulated_page
from raftsim.local_cluster.attachment import Attachment
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.live_view import live_view_path
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.web.page_server import PageServer
from tests.scenario.interactive.serving import remembered
from tests.web.asking import TIMEOUT_S
from tests.web.browser import live


def status_of(address: str, path: str, **headers: str) -> int:
    """Return a response's status without reading its body, which may be endless."""
    with closing(HTTPConnection(urlsplit(address).netloc, timeout=TIMEOUT_S)) as connection:
        connection.request("GET", path, headers=headers)
        with connection.getresponse() as response:
            return response.status


@pytest.mark.parametrize(("acl", "without_token"), [(True, 403), (False, 200)])
def test_events_of_a_simulated_cluster_require_the_token_with_acls(acl: bool, without_token: int) -> None:
    scenario = scenario_from_head({"name": "acl", "cluster": {"nodes": 1, "acl": acl}}, "")
    with remembered(scenario) as (history, _), serve_simulated_page(history) as address:
        token = address.partition("#token=")[2]
        for path in ("/ui/live", "/ui/recorded"):
            assert status_of(address, path) == status_of(address, f"{path}?token=wrong") == without_token
            assert status_of(address, f"{path}?token={token}") == 200
            assert status_of(address, path, Authorization=f"Bearer {token}") == 200


def test_url_has_the_token_for_private_events_even_without_actions() -> None:
    with PageServer(0, feed=lambda: (lines for lines in [["first"]]), private_events=True) as server:
        assert status_of(server.url, f"/ui/live?{urlsplit(server.url).fragment}") == 200


@pytest.mark.live
def test_live_feed_redacts_secrets(tmp_path: Path) -> None:
    spec = ClusterSpec(2, 0, 0, faults=True, acl=True)
    with live.running(tmp_path, spec) as cluster, live.page(cluster) as address:
        with Attachment(cluster, address):
            assert "http" not in live_view_path(cluster.directory).read_text()
        servers = HTTPConnection(cluster.plan.nodes[0].http_address, timeout=TIMEOUT_S)
        page = HTTPConnection(urlsplit(address).netloc, timeout=TIMEOUT_S)
        with closing(servers), closing(page):
            assert status_of(address, "/ui/live") == 403
            page.request("GET", f"/ui/live?{urlsplit(address).fragment}")
            feed = page.getresponse()
            shown = ""

            def read_until(text: str) -> None:
                nonlocal shown
                while text not in shown:
                    shown += feed.readline().decode()

            def ask(method: str, path: str, body: str = "", token: str = "") -> dict[str, str]:
                servers.request(method, path, body, {"X-Nomad-Token": token} if token else {})
                found: dict[str, str] = json.loads(servers.getresponse().read())
                return found

            read_until('"kind":"deliver"')  # from now on, the servers report every event
            secret = ask("PUT", "/v1/acl/bootstrap")["SecretID"]
            ask("PUT", "/v1/var/first", '{"Items": {"user": "alice"}}', secret)
            assert ask("GET", "/v1/var/first", token=secret)["Items"] == {"user": "alice"}
            ask("PUT", "/v1/var/last", '{"Items": {"user": "alice"}}', secret)
            read_until(b"last".hex())
        assert '"outcome"' in shown
        assert b"\xc1acl".hex() in shown
        for text in (secret, "alice"):
            assert text not in shown
            assert text.encode().hex() not in shown
