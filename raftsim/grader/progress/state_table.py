"""Format the servers' states, omitting whatever the implementation doesn't expose."""

from typing import Any

from raftsim.grader.loading.feature_declaration import MEMBERSHIP
from raftsim.grader.loading.state_facts import COMMIT, LOG, ROLE, TERM, VOTE
from raftsim.grader.progress.cluster_state import ClusterState, ServerState
from raftsim.raft.config import Config


def state_rows(state: ClusterState) -> list[tuple[str, ...]]:
    """Return a row of headings, followed by a row for each server."""
    rows = [_cells(state, server) for server in state.servers.values()]
    return [tuple(rows[0]), *(tuple(row.values()) for row in rows)]


def state_lines(state: ClusterState) -> list[str]:
    """Return the table as text with aligned columns."""
    rows = state_rows(state)
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def committed_configuration(state: ClusterState) -> str:
    """Describe the last committed configuration in a sentence, or return "" if the membership is fixed."""
    if MEMBERSHIP not in state.facts:
        return ""
    return f"The last committed configuration, at index {state.config_index}, has {describe_config(state.config)}."


def describe_config(config: Config) -> str:
    groups = {"voters": config.voters, "outgoing": config.outgoing, "non-voters": config.learners}
    return ", ".join(f"{label} {' '.join(names)}" for label, names in groups.items() if names)


def server_document(state: ClusterState, server: ServerState) -> dict[str, Any]:
    """Return a server's state as JSON-compatible data, with None for each hidden value."""

    def exposed(value: object, *facts: str) -> object:
        return value if state.facts.issuperset(facts) else None

    config = server.config
    members = {"voters": [*config.voters], "outgoing": [*config.outgoing], "nonvoters": [*config.learners]}
    return {
        "name": server.name,
        "up": server.is_up,
        "role": exposed(server.role, ROLE, TERM),
        "term": exposed(server.term, TERM),
        "vote": exposed(server.vote, VOTE),
        "last_index": exposed(server.log.last, LOG),
        "last_term": exposed(server.log.terms[-1], LOG),
        "commit": exposed(server.commit, COMMIT, LOG),
        "applied": server.applied,
        "snapshot": server.snapshot,
        "configuration": exposed({"index": server.config_index, **members}, MEMBERSHIP),
    }


def _cells(state: ClusterState, server: ServerState) -> dict[str, str]:
    facts = state.facts
    role = server.role if {ROLE, TERM} <= facts else "up"
    cells = {"Server": server.name, "State": role if server.is_up else "down"}
    if TERM in facts:
        cells["Term"] = str(server.term)
    if VOTE in facts:
        cells["Vote"] = server.vote or "-"
    if LOG in facts:
        cells["Last entry"] = f"{server.log.last} (term {server.log.terms[-1]})" if server.log.last else "-"
    if {COMMIT, LOG} <= facts:
        cells["Commit"] = str(server.commit)
    cells["Applied"] = str(server.applied)
    if any(other.snapshot for other in state.servers.values()):
        cells["Snapshot"] = str(server.snapshot or "-")
    if MEMBERSHIP in facts:
        cells["Configuration"] = _configuration_cell(state, server)
    return cells


def _configuration_cell(state: ClusterState, server: ServerState) -> str:
    if not server.log.last and not server.is_voter:
        return "-"
    return f"{server.config_index} ({state.config_status(server)}): {describe_config(server.config)}"
