"""Track the newest committed configuration, so that a cluster's observers don't trust a server that's out of date."""

from collections.abc import Iterable
from operator import itemgetter

from raftsim.server.status_types import ConfigurationStatus


class CommittedConfigurations:
    """The last committed configuration that each server reported, including servers that have since gone down."""

    def __init__(self) -> None:
        self._reported: dict[str, ConfigurationStatus] = {}
        self._abandoned: set[str] = set()
        self._newest: ConfigurationStatus | None = None

    def note(self, name: str, configuration: ConfigurationStatus) -> None:
        """Record a server's current configuration."""
        is_valid = configuration["committed"] and configuration["servers"] and name not in self._abandoned
        if is_valid and configuration != self._reported.get(name):
            self._reported[name] = configuration
            self._find_newest()

    def forget(self, name: str) -> None:
        """Record that a server's disk was wiped."""
        self._reported.pop(name, None)
        self._abandoned.discard(name)
        self._find_newest()

    def start_over(self, abandoned: Iterable[str]) -> None:
        """Record a forced recovery, which can reuse log indexes. The `abandoned` servers keep the old history."""
        self._reported.clear()
        self._abandoned = set(abandoned)
        self._find_newest()

    def excludes(self, id: str) -> bool:
        """Return whether the newest committed configuration is known and doesn't contain this server."""
        newest = self.newest()
        return newest is not None and id not in votes_of(newest)

    def supersedes(self, configuration: ConfigurationStatus) -> bool:
        """Return whether a newer configuration with a different membership has been committed."""
        newest = self.newest()
        if newest is None or newest["index"] <= configuration["index"]:
            return False
        # A product's indexes are estimates, so its servers can report different ones for the same configuration.
        return votes_of(newest) != votes_of(configuration)

    def newest(self) -> ConfigurationStatus | None:
        """Return the newest committed configuration, or None if no server has reported one."""
        return self._newest

    def _find_newest(self) -> None:
        self._newest = max(self._reported.values(), key=itemgetter("index"), default=None)


def votes_of(configuration: ConfigurationStatus) -> dict[str, bool]:
    """Return whether each member is a voter, by ID."""
    return {server["id"]: server["voter"] for server in configuration["servers"]}
