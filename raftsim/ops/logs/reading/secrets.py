"""Remove tokens, passwords, and keys from a line as soon as it's parsed, so that no output can contain them.

A secret is recognized by its own form, such as a Vault token's prefix, or by the key in front of it. The analysis sees
the result, so the patterns must spare whatever explains an error, as in `failed to renew token: x509: ...`.
"""

from __future__ import annotations

import re
from typing import Final

from raftsim.ops.logs.reading.parsed_line import ParsedLine

REDACTED: Final = "REDACTED"

_KEY: Final = r"(?i:token|secret(?:[_ -]?id)?|passw(?:or)?d|pwd|credentials?|authorization|encrypt|[_-]key|apikey)"
_END: Final = r"""\s"',&\\\]}"""  # the characters that end a value without quotes
_HARMLESS: Final = rf"(?:true|false|null|<nil>|{REDACTED}|/[\w./-]{{1,300}}\.[a-z]{{2,4}})(?![^{_END}])"
# Nomad's and Consul's tokens look like any other ID. The other two are etcd's and kubeadm's.
_AMBIGUOUS_TOKEN: Final = r"[0-9a-fA-F]{8}-[0-9a-fA-F-]{27}|[A-Za-z]{16}\.\d+|[a-z0-9]{6}\.[a-z0-9]{16}"
# The last group that matches is the text to replace.
_SECRET: Final = re.compile(
    rf"""
      (?-x:{_KEY})(?:
          (?:=|\\*"\ ?:\ ?|:\ ?)\[?\\*"(?:Bearer\ |Basic\ )?(?!{_HARMLESS})(?!\s)((?:[^"\\]|\\(?!\\*")){{1,8000}}+)
        | (?:=\ ?|:\[|:\ (?=Bearer\ |Basic\ ))['\[]?(?:Bearer\ |Basic\ )?(?!{_HARMLESS})([^{_END}]++)
        | :\ (?=[a-zA-Z._-]{{0,40}}\d)(?=[\d._-]{{0,40}}[a-zA-Z])([^{_END}:]{{6,}}+)(?!:)
        | (?:\ is|\ was)?[\s"'\\:=(\[]{{1,20}}+({_AMBIGUOUS_TOKEN})
      )
    | (?<!\S)--?[\w-]{{0,30}}?(?:token|password|secret)\ (?!-)([^{_END}]++)
    | \bBearer\ (?!token\b)([^{_END}]++)
    | ://([^\s/@"]{{1,300}}+)@
    | (
          -----BEGIN\ [A-Z ]{{1,40}}-----[\w+/=\s]*+
        | hv[sbr]\.[\w-]{{20,}}+
        | (?<![\w.-])[sbr]\.[A-Za-z0-9]{{20}}[\w.-]*+
        | \beyJ[\w.-]{{20,}}+
        | \bK10\w{{20,}}+::[^{_END}]++
        | \b(?:gh[pousr]_|github_pat_|glpat-)[\w-]{{20,}}+
        | (?<![\w+/])(?=[a-z0-9+/]{{0,40}}[A-Z])[A-Za-z0-9+/]{{20,}}+={{1,2}}(?![\w"]\w)
        | (?<![\w+/])(?=[A-Za-z0-9/]{{0,43}}\+)[A-Za-z0-9+/]{{44}}(?![\w+/])
      )
    """,
    re.VERBOSE,
)
_SECRET_FIELD: Final = re.compile(rf"{_KEY}$")
_HARMLESS_VALUE: Final = re.compile(f"{_HARMLESS}|")
# Most lines have none of these, and finding that out is much faster than searching for a secret.
_KEYWORDS: Final = ("token", "secret", "passw", "pwd", "credential", "authoriz", "encrypt", "key", "bearer", "-----")
_RANDOM_TEXT: Final = re.compile(r'[\w+/]{20}|://[^\s/@"]{1,300}+@|(?:hv[sbr]\.|eyJ|glpat-|gh[pousr]_)')


def without_secrets(text: str) -> str:
    return _SECRET.sub(_redacted, text)


def remove_secrets(line: ParsedLine) -> None:
    """Replace the secrets in every part of a line."""
    lower = line.text.lower()
    if not (any(keyword in lower for keyword in _KEYWORDS) or _RANDOM_TEXT.search(line.text)):
        return
    line.text, line.body, line.message = map(without_secrets, (line.text, line.body, line.message))
    line.logger = without_secrets(line.logger)
    line.fields = {without_secrets(key): _field(key, value) for key, value in line.fields.items()}


def _field(key: str, value: str) -> str:
    return REDACTED if _SECRET_FIELD.search(key) and not _HARMLESS_VALUE.fullmatch(value) else without_secrets(value)


def _redacted(match: re.Match[str]) -> str:
    start, end = match.span(match.lastindex or 0)
    return f"{match.string[match.start() : start]}{REDACTED}{match.string[end : match.end()]}"
