"""What a single record says about itself, before it's compared with other lines."""

from dataclasses import dataclass, field
from enum import Enum, auto

from raftsim.ops.logs.log_line import Level
from raftsim.ops.logs.reading.timestamps import Timestamp


class Format(Enum):
    """The kind of logger that wrote a line."""

    UNKNOWN = auto()  # There's no level, as in prose, a stack trace, or a truncated line.
    GENERIC = auto()  # There's a level, but any program could have written the line.
    PRODUCT = auto()  # hclog, zap, capnslog, logrus, or Go's standard logger with a level
    KLOG = auto()  # Kubernetes components
    STARTUP = auto()  # a banner, a startup error, or a panic


@dataclass(slots=True)
class ParsedLine:
    """The parts of a record. Each layer of wrapping fills in what it knows, and inner layers override outer ones."""

    text: str
    body: str = ""  # the text without its wrappers
    host: str = ""
    program: str = ""
    timestamp: Timestamp | None = None
    format: Format = Format.UNKNOWN
    level: Level = Level.UNKNOWN
    logger: str = ""
    message: str = ""
    fields: dict[str, str] = field(default_factory=dict)

    @property
    def error_field(self) -> str:
        values = (self.fields.get(key, "") for key in ("error", "err", "Error", "errors"))
        return next((value for value in values if value not in ("", "<nil>", "null")), "")

    @property
    def error(self) -> str:
        return self.error_field or self.message.partition(": ")[2].strip()
