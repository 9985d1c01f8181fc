"""Remove tokens, passwords, and keys from another program's log output.

A secret is recognized by its label, by its own form, or as a UUID in a line about tokens. An analysis sees the result,
so the patterns spare whatever explains an error, as in `failed to renew token: x509: ...`.
"""

import re
from functools import cache
from typing import Final

REDACTED: Final = "REDACTED"
UUID: Final = r"[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"

_PASSWORD: Final = r"(?i:passw(?:or)?d|pwd|passphrase)"
_LABEL: Final = (
    rf"(?:(?P<password>{_PASSWORD})|(?<![a-z])ott"
    r"|(?i:token|secret(?:[_ -]?id)?|credentials?|authorization|encrypt|[_-]key|apikey|initial_management))"
)
_VALUE_END: Final = r"""(?=[\\"')\]}.:;]*+(?:[\s,&"]|$))"""
# Only whitespace or a double quote is sure to end a value without quotes. Any other character may be part of it.
_BARE_VALUE: Final = r"""(?:[^\s"\\]|\\++(?!"))+?(?=[)\]},;]{0,8}+(?:\s|\\*+"|$))"""
_EMPTY: Final = r"""(?:''|[\]}]++)(?=\s|\\*+"|$)"""
_CONSTANT: Final = r"(?:true|false|null|<nil>|/[\w./-]{1,300}\.[a-z]{2,4}|(?(password)(?!)|\d{1,6}))"
# Go appends a cause to an error after a colon. A secret can be any word, so only a familiar one starts a cause.
_SHORT_CAUSES: Final = """
    eof timeout expired invalid missing forbidden unauthorized unavailable permission context open no not failed
"""
# These only count if more words follow, and never after a password's label, where a dictionary word is more likely.
_LONGER_CAUSES: Final = """
    a access acl an authentication bad bytes can cannot certificate client cluster code connect connection could
    couldn't deadline delete dial disk empty error etcdserver failure file get http i/o illegal int internal json key
    leader leadership lease local log lookup malformed msgpack node only operation parse post put raft read remote
    request rpc server service stat storage str the this timed tls token too transport unable unexpected unknown
    unsupported vault waiting write
"""
_CAUSE: Final = rf"""
    (?i:{"|".join(_SHORT_CAUSES.split())})(?=[:,.]?(?:\s|\\*+"|$))
  | (?(password)(?!)|(?i:{"|".join(_LONGER_CAUSES.split())}):?\ (?![\w.-]{{1,60}}=)\S)
"""
_NUMERIC_CAUSE: Final = r"x509:\ |[\d.]{7,15}:\d"
_FORMS: Final = r"""
    -----BEGIN\ [A-Z ]{1,40}-----[\w+/=\s]*+
  | hv[sbr]\.[\w-]{20,}+
  | (?<![\w.-])[sbr]\.[A-Za-z0-9]{20}[\w.-]*+
  | \beyJ[\w.-]{20,}+
  | \bK10\w{20,}+::[^\s"]++
  | \b(?:gh[pousr]_|github_pat_|glpat-)[\w-]{20,}+
  | (?<![\w+/])(?=[a-z0-9+/]{0,40}[A-Z])[A-Za-z0-9+/]{20,}+={1,2}(?![\w"]\w)
  | (?<![\w+/])(?=[A-Za-z0-9/]{0,43}\+)[A-Za-z0-9+/]{44}(?![\w+/])
"""
# Nomad's and Consul's tokens look like any other ID. The other two forms are etcd's and kubeadm's.
_TOKEN_TOPIC: Final = r"(?i)token|secret|(?<![a-z])acl"
_ID_OR_TOKEN: Final = rf"""
    (?i:(?<!secret)(?<!secret[_ -])(?<!token)(?<!token[_ -])id|accessor|node|server|peer|leader|member)
    [\s"'\\:=]{{1,6}}{UUID}
  | (?P<secret>{UUID}|\b[A-Za-z]{{16}}\.\d+\b|\b[a-z0-9]{{6}}\.[a-z0-9]{{16}}\b)
"""
# Most lines have none of these, and finding that out is much faster than searching for a secret.
_KEYWORDS: Final = (
    *("token", "secret", "pass", "pwd", "credential", "authoriz", "encrypt", "key", "ott", "management", "acl"),
    *("bearer", "user", "-----", "hvs.", "hvb.", "hvr.", "eyj", "glpat-"),
)
_RANDOM_TEXT: Final = r'[\w+/]{20}|://[^\s/@"]{1,300}+@|gh[pousr]_'


def without_secrets(text: str, *, strict: bool = False) -> str:
    """Return `text` with REDACTED for each secret. `strict` also replaces labeled values that look harmless."""
    if not may_contain_secret(text):
        return text
    is_about_tokens = re.search(_TOKEN_TOPIC, text)
    text = _secret_pattern(strict).sub(_redacted, text)
    return re.sub(_ID_OR_TOKEN, _redacted, text, flags=re.VERBOSE) if is_about_tokens else text


def may_contain_secret(text: str) -> bool:
    lower = text.lower()
    return any(keyword in lower for keyword in _KEYWORDS) or re.search(_RANDOM_TEXT, text) is not None


@cache
def _secret_pattern(strict: bool) -> re.Pattern[str]:
    """Return a pattern whose last matching group is the text to replace."""
    harmless = "(?!)" if strict else f"{_CONSTANT}{_VALUE_END}"
    cause = _CAUSE if strict else f"{_CAUSE}|{_NUMERIC_CAUSE}"
    return re.compile(
        rf"""
          (?-x:{_LABEL})(?:\\*+["'])?+
          (?:\ {{0,40}}+=(?!=\ )|%3[DdAa]|\ ?:(?!\ (?!Bearer|Basic)(?:{cause})))\ {{0,40}}+\[?+
          (?:
              (?P<quote>\\*+["'])(?:Bearer\ |Basic\ )?+(?!{harmless}|(?P=quote))(.+?)(?=(?<!\\)(?P=quote)(?![\w&])|\n|$)
            | (?:Bearer\ |Basic\ )?+(?!{harmless}|{_EMPTY})({_BARE_VALUE})
          )
        | (?<!\S)--?[\w-]{{0,30}}?(?i:token|password|secret)\ {"" if strict else "(?!-)"}"?({_BARE_VALUE})
        | (?:(?<!\S)--?user|_USER)[\ =]["']?[A-Za-z][\w.@-]{{0,60}}+:({_BARE_VALUE})
        | \bBearer\ (?!token\b)({_BARE_VALUE})
        | ://([^\s/@"]{{1,300}}+)@
        | ({_FORMS})
        """,
        re.VERBOSE,
    )


def _redacted(match: re.Match[str]) -> str:
    if match.lastindex is None:
        return match[0]
    start, end = match.span(match.lastindex)
    return f"{match.string[match.start() : start]}{REDACTED}{match.string[end : match.end()]}"
