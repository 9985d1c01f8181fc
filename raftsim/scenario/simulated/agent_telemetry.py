"""The logs, metrics, and trace records that a simulated server provides to the operator API."""

import logging
from collections.abc import Callable

from raftsim.agent.log_followers import LogFollower, LogFollowers
from raftsim.agent.log_formats import LAYOUTS, LEVELS
from raftsim.agent.metrics import Metrics
from raftsim.agent.observers import combined
from raftsim.agent.raft_event_log import RAFT, EventLog
from raftsim.server.change_events import Events
from raftsim.trace.server_event_buffer import ServerEventBuffer


class AgentTelemetry:
    """The log, metrics, and events of one incarnation of a simulated server, like a live agent's but in virtual time.

    `now` returns the virtual time in seconds since the Unix epoch. Pass events to `observe`. The log and the metrics
    need only the event kinds in `logged`, but `tape` needs every event.
    """

    def __init__(self, name: str, now: Callable[[], float]) -> None:
        self.events = Events()
        self.tape = ServerEventBuffer(name, now)
        self.metrics = Metrics(clock=now, wall=now, memory=dict)  # This process's memory would differ between runs.
        self._taps = LogFollowers(lambda: None)
        self._now = now
        logger = logging.Logger(RAFT)  # noqa: LOG001 - a separate logger, because all servers share one process
        logger.addFilter(self._set_timestamp)
        logger.addHandler(self._taps)
        log = EventLog(logger)
        self.logged = {*log.acts, *self.metrics.acts}
        self.observe = combined(log.acts, self.metrics.acts, self.tape.acts)

    def follow_log(self, level: str, *, as_json: bool, location: bool) -> LogFollower:
        """See `ServerInfo`."""
        return self._taps.open(LEVELS[level], LAYOUTS[as_json, location])

    def _set_timestamp(self, record: logging.LogRecord) -> bool:
        record.created = self._now()
        return True
