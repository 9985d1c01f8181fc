"""The slowest known filters cause no election, on any endpoint that takes a filter."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import httpx
import pytest

from raftsim.http import endpoints
from raftsim.http.filters.expressions import MAX_CHARS

pytestmark = [pytest.mark.integration, pytest.mark.live]

LONG = "a" * 128
PATIENCE_S = 3  # several election timeouts, after which the client abandons its request
TARGETS = [("vars", "Path"), ("acl/tokens", "Name"), ("acl/tokens", "Policies")]
# The worst patterns for each stage, from a search that maximizes a full filter's CPU time and from reading the code.
PATTERNS = {
    "compiling": r"\pL%" + ".{0,999}" * 7,
    "matching": "[ -\uffff]?.{0,999}.{0,999}%",
    "repetitions": "a*a*a*%",
}


@pytest.fixture(scope="module")
def leader(new_shared_cluster):
    cluster = new_shared_cluster(acl=True)
    url = f"http://{cluster.select('leader').plan.http_address}/v1/"
    headers = {"X-Nomad-Token": cluster.credentials.token}
    with httpx.Client(base_url=url, headers=headers, timeout=60, trust_env=False) as client:
        client.put(f"var/{LONG}", json={"Items": {"a": "b"}}).raise_for_status()
        token = {"Type": "client", "Name": LONG * 2, "Policies": [f"{LONG[2:]}{number}" for number in range(64)]}
        client.put("acl/token", json=token).raise_for_status()
        yield client


def send_longest_filter(client, path, field, pattern):
    """Return the response's status, or None if it took too long."""
    separator = " or "
    clause = f"{field} matches `{pattern}{{}}`"
    count = MAX_CHARS // len(clause + separator)
    # A different suffix for each clause defeats the caches of compiled patterns.
    expression = separator.join(clause.replace("{}", str(number)) for number in range(count))
    try:
        return client.get(path, params={"filter": expression}, timeout=PATIENCE_S).status_code
    except httpx.ReadTimeout:
        return None


@pytest.mark.parametrize("pattern", PATTERNS.values(), ids=PATTERNS)
def test_slow_filter_causes_no_election(leader, pattern):
    term = leader.get("raftsim/status").json()["term"]
    with ThreadPoolExecutor() as pool:
        statuses = set(pool.map(lambda target: send_longest_filter(leader, *target, pattern), TARGETS))
    assert statuses <= {200, None}
    assert send_longest_filter(leader, "jobs", "Name", pattern) in (400, None)  # Its records have no fields.
    leader.put("var/b", json={"Items": {"a": "b"}}).raise_for_status()
    # Abandoned requests must free their workers.
    assert len(leader.get("vars", params={"filter": "Path matches `^b`"}, timeout=30).json()) == 1
    assert leader.get("raftsim/status").json()["term"] == term


def test_every_endpoint_with_a_filter_is_covered():
    sources = Path(endpoints.__file__).parent.glob("*.py")
    names = {source.stem for source in sources if "params.filter" in source.read_text("utf-8")}
    assert names == {"variables", "acl_tokens", "nomad_stubs"}
