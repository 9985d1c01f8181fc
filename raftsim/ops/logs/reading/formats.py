"""Recognize the text formats of Go's loggers, and split a message from its fields."""

import re
from typing import Final

from raftsim.ops.logs.log_line import Level

_LEVEL_NAMES: Final = {
    Level.DEBUG: "trace trac trc debug debu dbg d t 7",
    Level.INFO: "info inf information notice i n 5 6",
    Level.WARN: "warn warning wrn w 4",
    Level.ERROR: "error erro err e 3",
    Level.FATAL: "fatal fata ftl panic pani dpanic crit critical alert emerg emergency c f 0 1 2",
}
LEVELS: Final = {name: level for level, names in _LEVEL_NAMES.items() for name in names.split()}
LEVEL_WORD: Final = "TRACE|DEBUG|INFO|NOTICE|WARN(?:ING)?|ERR(?:OR)?|CRIT(?:ICAL)?|FATAL|D?PANIC"
_SOURCE: Final = r"[\w@./-]{1,200}\.go:\d{1,6}"

# The part of a line that has its level. The name of the group that matches is the name of the format.
HEADER: Final = re.compile(
    rf"""
      \[(?P<hclog>(?i:{LEVEL_WORD}))[ \\]?\]:?
    | (?<![^ ])(?P<capnslog>[CEWNIDT])\ \|\ (?=\S)
    | \b(?P<klog>[IWEF])\d{{4}}\ \d\d:\d\d:\d\d\.\d{{1,9}}\ {{1,9}}\d{{1,9}}\ (?={_SOURCE}\])
    | \b(?P<logrus>TRAC|DEBU|INFO|WARN|ERRO|FATA|PANI)\[[\w:+.-]{{1,40}}\]
    | \b(?:level|lvl)="?(?P<logfmt>(?i:{LEVEL_WORD}))\b
    | (?<!\S)(?P<zap>(?i:{LEVEL_WORD}))\s{{1,8}}(?=(?:[\w.-]{{1,40}}\s{{1,8}})?{_SOURCE}\s)
    | (?<![^\s|])(?P<generic>{LEVEL_WORD}|WRN|INF|DBG|FTL)(?::|\s{{1,8}}[|-](?=\s)|(?=\s))
    """,
    re.VERBOSE,
)
JSON_START: Final = re.compile(r'\{ ?\\{0,15}"[@\w.-]{1,60}\\{0,15}" ?:')
_JSON_LEVEL: Final = re.compile(r'"@?level\\{0,15}" ?:')
_LOGGER: Final = re.compile(rf"(?:(?P<source>{_SOURCE})[:\]]?\s+)?(?:(?P<name>[a-z][\w./-]{{0,100}}): +)?")
_ZAP_LOGGER: Final = re.compile(rf"(?:[\w.-]+\s+)?(?P<source>{_SOURCE})\s+")

_KEY: Final = r"[A-Za-z_@][\w.@/-]{0,60}"
# A closing quote is optional, because the line may be truncated.
_FIELD: Final = re.compile(rf'(?<!\S)({_KEY})=(?:\[?"((?:[^"\\]|\\.)*+)"?|(\S*))')
_FIRST_FIELD: Final = re.compile(rf"(?:^|: +|  |\t){_KEY}=")
_ERROR_FIELD: Final = re.compile(r" err(?:or)?=")
# JSON escape sequences, at any depth of quoting.
_ESCAPE: Final = re.compile(r'\\++(?:(["/])|[nrt]|u([0-9a-cA-C][0-9a-fA-F]{3}))?')

STARTUP_ERROR: Final = re.compile(
    r"(?:==> (?i:error|failed|unable)|Error|Failed|Unable)[ :]|panic: |fatal error: "
    r"|runtime: out of memory|unexpected fault address"
    r"|SIG(?:SEGV|BUS|ABRT|ILL): |flag provided but not defined|error (?:loading configuration|parsing Seal)"
    r"|==> (?:Invalid |config: |[\w ]{1,40} resolution failed: )"
    r"|==> '?[a-z]{1,40}_[\w.]{1,80}'? (?:cannot|must|is incompatible) "
)
# Lines that only a server's startup or crash prints, unlike "Error: ..." from a CLI or a shell.
SERVER_OUTPUT: Final = re.compile(
    r"==> |panic: |fatal error: |SIG(?:SEGV|BUS|ABRT|ILL): "
    r"|Error (?:initializing|loading|starting|parsing|configuring|creating|checking)"
    r"|error (?:loading configuration|parsing Seal)"
)
# Lowercase fragments of the words that error messages use.
ERROR_WORDS: Final = (
    *("error", "err=", '"err"', "err ", "fail", "fatal", "panic", "warning", "unable", "cannot", "can't", "could not"),
    *("couldn't", "denied", "refus", "reject", "invalid", "corrupt", "mismatch", "timed out", "o timeout", ": timeout"),
    *("exceeded", "expired", "unreachable", "unavailable", "unhealthy", "unexpected", "unsupported", "x509", ": tls: "),
    *("no space", "no such", "no route", "no leader", "no cluster leader", "not found", "not permitted", "not allowed"),
    *("not a member", "read-only file", "too many", "out of memory", "out of range", "oom-kill", "killed", "segfault"),
    *("already in use", "reset by", "broken pipe", "is sealed", "forbidden", "unauthorized", ": eof"),
)
STACK_FRAME: Final = re.compile(
    r"goroutine \d+ |created by |\[signal |\S+\.(?:go|s):\d+(?: \+0x\w+.*)?$|[\w./@%-]+(?:\.\(\*?\w+\)[\w.]+)?\(.*\)$"
)


def has_level(text: str) -> bool:
    """Return whether `text` contains a log level in any known format."""
    return bool(HEADER.search(text) or _JSON_LEVEL.search(text))


def looks_like_error(text: str) -> bool:
    """Return whether text that has no level reads like an error message."""
    lower = text.lower()
    return any(word in lower for word in ERROR_WORDS) and not STACK_FRAME.match(text)


def split_logger(text: str, *, is_zap: bool = False) -> tuple[str, str]:
    """Split the text that follows the level into the logger's name and the rest."""
    if is_zap and (zap := _ZAP_LOGGER.match(text)):
        return zap["source"], text[zap.end() :]
    match = _LOGGER.match(text)
    assert match is not None  # Every part of the pattern is optional.
    if match["source"] and text[match.end("source") :].startswith("]"):
        return match["source"], text[match.end("source") + 1 :].lstrip()  # klog has no logger names.
    return match["name"] or match["source"] or "", text[match.end() :]


def split_fields(text: str) -> tuple[str, dict[str, str]]:
    """Split text into its message and the `key=value` pairs that follow the message."""
    starts = [match.start() for pattern in (_FIRST_FIELD, _ERROR_FIELD) if (match := pattern.search(text))]
    if not starts:
        return text, {}
    message, rest = text[: min(starts)], text[min(starts) :].lstrip(": \t")
    fields: dict[str, str] = {}
    matches = list(_FIELD.finditer(rest))
    for match, end in zip(matches, [*(later.start() for later in matches[1:]), len(rest)], strict=False):
        # Old releases don't quote values that contain spaces, so a value extends to the next key.
        value = (match[3] if match[2] is None else unescape(match[2])) + rest[match.end() : end].removeprefix("]")
        fields.setdefault(match[1], value.strip())
    return message, fields


def unescape(text: str) -> str:
    """Resolve JSON's escape sequences, however often the text was quoted. Line breaks become spaces."""
    return _ESCAPE.sub(_unescaped, text) if "\\" in text else text


def _unescaped(match: re.Match[str]) -> str:
    if match[2]:
        character = chr(int(match[2], 16))
        return character if character.isprintable() else " "
    return match[1] or ("\\" if match[0].endswith("\\") else " ")
