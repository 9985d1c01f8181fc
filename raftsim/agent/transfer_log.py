"""Log the start, progress, and end of each transfer to a follower that is catching up."""

import logging
from dataclasses import dataclass
from typing import Final

from raftsim.agent.raft_event_log import RAFT
from raftsim.server.status_types import ServerStatus, TransferStatus
from raftsim.server.transfer_text import describe_transfer

REPEAT_S: Final = 10.0  # the minimum time between progress lines for one transfer

_logger: Final = logging.getLogger(RAFT)


@dataclass(slots=True)
class _Logged:
    name: str
    term: int
    latest: TransferStatus
    logged_s: float  # the transfer's `elapsed_s` in the last line


class TransferLog:
    """Compares successive statuses. Call `update` after each `NodeView.sample_transfers`."""

    def __init__(self) -> None:
        self._logged: dict[str, _Logged] = {}

    def update(self, status: ServerStatus) -> None:
        transfers = {transfer["id"]: transfer for transfer in status["why"].get("transfers", [])}
        for id in sorted(self._logged.keys() - transfers.keys()):
            _log_end(self._logged.pop(id), status)
        for id, transfer in transfers.items():
            if id in self._logged:
                _log_progress(self._logged[id], transfer)
            else:
                name = _name_of(id, status)
                self._logged[id] = _Logged(name, status["term"], transfer, transfer["elapsed_s"])
                _logger.info("%s is catching up: %s", name, describe_transfer(transfer))


def _log_progress(logged: _Logged, transfer: TransferStatus) -> None:
    logged.latest = transfer
    if transfer["elapsed_s"] < logged.logged_s + REPEAT_S:
        return
    logged.logged_s = transfer["elapsed_s"]
    progress = describe_transfer(transfer)
    if transfer["stalled"]:
        _logger.warning("transfer to %s has stalled: %s. Check that server's disk and network", logged.name, progress)
    else:
        _logger.info("%s is still catching up: %s", logged.name, progress)


def _log_end(logged: _Logged, status: ServerStatus) -> None:
    transfer = logged.latest
    follower = next((follower for follower in status["followers"] if follower["id"] == transfer["id"]), None)
    if status["role"] != "leader" or status["term"] != logged.term:
        _logger.info("transfer to %s was interrupted: this server lost leadership", logged.name)
    elif follower is None:
        _logger.info("transfer to %s was interrupted: it's no longer a member", logged.name)
    elif follower["match_index"] >= transfer["target_index"]:
        _logger.info("%s caught up after about %.0f s", logged.name, transfer["elapsed_s"])
    else:
        _logger.warning("transfer to %s was interrupted: it stopped responding or restarted", logged.name)


def _name_of(id: str, status: ServerStatus) -> str:
    names = {server["id"]: server.get("name") for server in status["configuration"]["servers"]}
    return names.get(id) or id
