"""Parse the gossip members of Nomad and Consul. Gossip shows which servers are up, but not which are Raft members."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from raftsim.network.addresses import join_address
from raftsim.products.facts import Product
from raftsim.products.hashicorp.json_output import normalize_keys
from raftsim.products.observed_cluster import Observed, Server
from raftsim.products.output_reader import Record, readers
from raftsim.products.registry import FALLBACK

STATUSES: Final = ("none", "alive", "leaving", "left", "failed")  # indexed by Consul's numeric status
STATUS_PATTERN: Final = rf"(?P<status>{'|'.join(STATUSES)})"
TAGS_PATTERN: Final = r"(?P<tags>\w++=\S*+)"
_CLIENT_ROLE: Final = "node"


def read_gossip(document: Any) -> Observed | None:
    """Return the servers in a response from /v1/agent/members, or None for any other JSON."""
    members = document.get("Members") if isinstance(document, Mapping) else document  # Nomad wraps the list
    if not isinstance(members, list) or not members or not all(isinstance(item, Mapping) for item in members):
        return None
    records = [normalize_keys(item) for item in members]
    if not all("status" in record and isinstance(record.get("tags"), Mapping) for record in records):
        return None
    writers = (reader.facts for reader in readers() if any(map(reader.wrote_gossip_member, records)))
    return gossip_output(next(writers, FALLBACK), filter(None, map(_read_member, records)))


def gossip_output(product: Product, servers: Iterable[Server]) -> Observed:
    return Observed(product.title, tuple(servers), lists_members=False, may_list_others=True)


def gossip_server(name: str, host: str, status: str, tags: Mapping[str, Any], *, leader: bool | None = None) -> Server:
    """Describe a server. Only the tags have its ID and its Raft port, and the default tables omit them."""
    port = str(tags.get("port", ""))
    has_port = port.isascii() and port.isdigit() and len(port) <= 5
    return Server(
        str(tags.get("id") or name),
        name=name,
        address=join_address(str(tags.get("rpc_addr") or host), int(port)) if has_port else "",
        leader=leader,
        up=status == "alive" if status in STATUSES else None,
        version=str(tags.get("build") or "").partition(":")[0],
        has_real_id=bool(tags.get("id")),
        left=status == "left",
    )


def parse_tags(text: str | None) -> dict[str, str]:
    """Parse a table's Tags column, such as `port=4647,role=nomad`."""
    pairs = (tag.partition("=") for tag in (text or "").split(","))
    return {key: value for key, _, value in pairs}


def is_client(tags: Mapping[str, Any]) -> bool:
    return tags.get("role") == _CLIENT_ROLE


def _read_member(record: Record) -> Server | None:
    status = record["status"]
    if isinstance(status, int):
        status = STATUSES[status] if 0 <= status < len(STATUSES) else ""
    if is_client(record["tags"]):
        return None
    return gossip_server(str(record.get("name") or ""), str(record.get("addr")), str(status), record["tags"])
