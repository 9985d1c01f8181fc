"""One record of a server log, without its wrappers and in the same form for every log format."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import IntEnum


class Level(IntEnum):
    """The severity of a line. Levels are ordered, so `level >= Level.WARN` excludes lines without a level."""

    UNKNOWN = 0
    DEBUG = 1
    INFO = 2
    WARN = 3
    ERROR = 4
    FATAL = 5


@dataclass(slots=True, eq=False)
class LogLine:
    """A parsed log line, with its continuation lines joined."""

    file: str
    number: int
    text: str
    """The line as it's shown to the user."""
    time: float = 0.0
    """Seconds since the epoch, corrected for the server's clock. A line without a timestamp gets its neighbor's."""
    server: str = ""
    """The name of the server that wrote the line."""
    copy_of: str = ""
    """The server whose log this line's file repeats under another name, or "" if there's none."""
    product: str = ""
    """The product's key in the registry, or "" if it's unknown."""
    distribution: str = ""
    """The distribution that runs the product, such as "k3s", or "" if there's none."""
    level: Level = Level.UNKNOWN
    logger: str = ""
    """The module or source location that wrote the line."""
    message: str = ""
    """The text without wrappers, timestamp, level, logger, and fields."""
    fields: Mapping[str, str] = field(default_factory=dict)
    error: str = ""
    """The inner error: the value of an error field, or else what follows the first ": " in the message."""
    own: bool = True
    """Whether the product itself wrote the line, rather than a neighbor such as the kubelet, kernel, or systemd."""
    is_fragment: bool = False
    """Whether nothing shows who wrote the line, as when its start was cut off."""
    is_from_client: bool = False
    """Whether the product's client agent wrote the line. It isn't `own`, because it can quote a workload's errors."""
    count: int = 1
    """How many lines this one stands for. Long runs of similar lines are collapsed."""

    @property
    def is_foreign(self) -> bool:
        """Whether another program is known to have written the line."""
        return not (self.own or self.is_fragment or self.is_from_client)
