"""With ACLs enabled, the web UI's live feed is readable without a token and contains no secrets."""

import json
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from raftsim.local_cluster.cluster_spec import ClusterSpec
from tests.web.asking import TIMEOUT_S
from tests.web.browser import live

pytestmark = pytest.mark.live


def test_live_feed_redacts_secrets(tmp_path: Path) -> None:
    spec = ClusterSpec(2, 0, 0, faults=True, acl=True)
    with live.running(tmp_path, spec) as cluster, live.page(cluster) as address:
        servers = HTTPConnection(cluster.plan.nodes[0].http_address, timeout=TIMEOUT_S)
        page = HTTPConnection(urlsplit(address).netloc, timeout=TIMEOUT_S)
        with closing(servers), closing(page):
            page.request("GET", "/ui/live")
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
