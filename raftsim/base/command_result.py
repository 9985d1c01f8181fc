"""The result of a user's command. Unlike `supervised_command.py`, this also loads in a browser."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from raftsim.base.redaction import REDACTED, without_secrets

_SECRET_NAMES: Final = ("TOKEN", "SECRET", "PASSWORD", "HTTP_AUTH")
_MIN_SECRET_CHARS: Final = 8  # A shorter value, such as "true", also appears in ordinary text.


@dataclass(frozen=True, slots=True)
class CommandResult:
    """How a command ended. If it has neither an `exit_code` nor an `error`, it timed out.

    As in a shell, a signal gives an exit code of 128 plus its number. `output` is the end of the standard output and
    standard error, without secrets.
    """

    exit_code: int | None = None
    output: str = ""
    error: str = ""  # why the command couldn't run


def redacted(text: str, environment: Mapping[str, str]) -> str:
    """Return `text` without the secrets in `environment`, or anything else that looks like a secret."""
    secrets = [value for name, value in environment.items() if any(word in name.upper() for word in _SECRET_NAMES)]
    for secret in sorted(secrets, key=len, reverse=True):
        if len(secret) >= _MIN_SECRET_CHARS:
            text = text.replace(secret, REDACTED)
    return "\n".join(map(without_secrets, text.split("\n")))
