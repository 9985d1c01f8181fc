"""Remove tokens, passwords, and keys from a line as soon as it's parsed, so that no output can contain them."""

import re
from typing import Final

from raftsim.base.redaction import REDACTED, UUID, may_contain_secret, without_secrets
from raftsim.ops.logs.reading.parsed_line import ParsedLine

_UUID: Final = re.compile(UUID)


def remove_secrets(line: ParsedLine) -> None:
    """Replace the secrets in every part of a line."""
    if not may_contain_secret(line.text):
        return
    text = without_secrets(line.text)
    tokens = {*_UUID.findall(line.text)} - {*_UUID.findall(text)}  # Only the whole line shows that these aren't IDs.

    def redact(part: str) -> str:
        return _UUID.sub(lambda uuid: REDACTED if uuid[0] in tokens else uuid[0], without_secrets(part))

    line.text, line.body, line.message, line.logger = text, redact(line.body), redact(line.message), redact(line.logger)
    line.fields = {
        redact(key): REDACTED if _is_labeled_secret(key, value) else redact(value) for key, value in line.fields.items()
    }


def _is_labeled_secret(key: str, value: str) -> bool:
    return without_secrets(f'{key}="{value}"').startswith(f'{key}="{REDACTED}"')
