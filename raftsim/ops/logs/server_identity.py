"""Work out which server wrote each line, and replace addresses and IDs with server names."""

from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Final

from raftsim.ops.logs.events import REPEAT_S, UNNAMED, Event
from raftsim.ops.logs.log_line import LogLine

_UUID_CHARS: Final = 30  # A shorter ID is a name that an operator chose.
_LARGEST_CLUSTER: Final = 50
_WILDCARDS: Final = ("[::]:", "0.0.0.0:")  # Every server can listen on these addresses.


def identify_servers(events: Sequence[Event]) -> None:
    """Identify the servers in one log by the address or ID that they log for themselves.

    This is needed when the filename doesn't identify the server, or when one file contains lines from several servers.
    """
    identified = [position for position, event in enumerate(events) if event["me"]]
    if not identified or len({event.product for event in events}) > 1:
        return
    changes = [(old, new) for old, new in pairwise(identified) if events[old]["me"] != events[new]["me"]]
    gaps = [0, *(later.time - earlier.time for earlier, later in pairwise(events))]

    def is_restart(old: int, new: int) -> bool:
        return min(gaps[old + 1 : new + 1]) > -1 and any(event.kind == "start" for event in events[old : new + 2])

    if all(is_restart(old, new) for old, new in changes):
        for event in events:
            if event.server == UNNAMED and not events[identified[-1]]["me"].startswith(_WILDCARDS):
                event.server = events[identified[-1]]["me"]
        return
    # One server's lines end where the timestamps jump backward or, failing that, at the longest gap.
    boundaries = [max(range(old + 1, new + 1), key=lambda n: (gaps[n] < -1, gaps[n])) for old, new in changes]
    names = [events[identified[0]]["me"], *(events[new]["me"] for _, new in changes)]
    for position, event in enumerate(events):
        event.server = names[bisect(boundaries, position)]


def assign_servers(lines: Iterable[LogLine], events: Sequence[Event]) -> None:
    """Give each line the server of the closest event in the same log."""
    in_file_order = sorted(events, key=lambda event: event.number)
    numbers = [event.number for event in in_file_order]
    for line in lines if events else ():
        position = bisect(numbers, line.number)
        neighbors = in_file_order[max(position - 1, 0) : position + 1]
        line.server = min(neighbors, key=lambda event: abs(event.time - line.time)).server


def name_peers(events: Sequence[Event], addresses: Mapping[str, str]) -> dict[str, str]:
    """Replace IDs and addresses with server names, and return the name for each of them.

    `addresses` has the address for each server ID. A peer's address is preserved in the `address` field.
    """
    servers = {event.server for event in events}
    names = {event["me"]: event.server for event in events if event["me"]}
    _name_by_elimination(events, addresses, names)
    _name_deposed_leaders(events, names)
    for server_id, address in addresses.items():
        if len(server_id) < _UUID_CHARS and server_id != address:
            names.setdefault(address, server_id)
    names |= {server_id: names.get(address, address) for server_id, address in addresses.items()}
    names |= {server: server for server in servers}

    for event in events:
        event.voters = tuple(names.get(voter, voter) for voter in event.voters)
        event.fields["address"] = addresses.get(event["peer"], event["peer"])
        event.fields |= {key: names.get(event[key], event[key]) for key in ("peer", "leader") if event[key]}
        if event.kind == "timeout" and event["leader"] == event.server:
            event.kind = "deposed"
    return names


def _name_by_elimination(events: Sequence[Event], addresses: Mapping[str, str], names: dict[str, str]) -> None:
    """Name servers whose JSON logs omit their own address.

    If there's a log for every server, a server's address is the only one that its log never mentions.
    """
    mentioned = defaultdict[str, set[str]](set)
    for event in events:
        mentioned[event.server].update(addresses.get(event[key], event[key]) for key in ("peer", "leader"))
    all_addresses = set(addresses.values())
    if not 2 < len(mentioned) == len(all_addresses) <= _LARGEST_CLUSTER:
        return
    for _ in range(2):  # Naming one server can leave a single candidate for another.
        for server in sorted(mentioned.keys() - names.values()):
            unclaimed = all_addresses - mentioned[server] - names.keys()
            if len(unclaimed) == 1:
                names[unclaimed.pop()] = server


def _name_deposed_leaders(events: Sequence[Event], names: dict[str, str]) -> None:
    """Name an unidentified leader after the server that steps down soon after the leader's followers time out."""
    identified = set(names.values())
    last_timeout = None
    for event in sorted(events, key=lambda event: event.time):
        if event.kind == "timeout" and event["leader"] and event["leader"] not in names:
            last_timeout = event
        elif last_timeout and event.kind in ("leader", "deposed"):
            if event.server == last_timeout.server or event.server in identified:
                continue
            was_leader = event.kind == "deposed" and event.time - last_timeout.time < 2 * REPEAT_S
            identified.add(names.setdefault(last_timeout["leader"] if was_leader else event.server, event.server))
