"""Remove the prefixes that journald, syslog, Docker, Kubernetes, grep, and Markdown add, nested in any order."""

import re
from typing import Final

from raftsim.ops.logs.message_table import ANY_PROGRAM
from raftsim.ops.logs.reading.formats import LEVEL_WORD, SERVER_OUTPUT, has_level
from raftsim.ops.logs.reading.parsed_line import ParsedLine
from raftsim.ops.logs.reading.timestamps import TIMESTAMP, timestamp_of

_MOST_PREFIXES: Final = 12

_NAME: Final = rf"(?!(?i:{LEVEL_WORD})\b(?![.-]))[A-Za-z0-9][\w.-]{{0,252}}+"
_PROGRAM: Final = r"[\w./@()-]{1,100}+"
_LOG_START: Final = r'(?:raft)?\d{4}[/-]\d\d[/-]|\{\\?"|time="|[IWEF]\d{4} '

# klog's timestamp starts with the level, so it isn't a prefix.
_TIME_PREFIX: Final = re.compile(
    rf"(?![IWEF]\d{{4}} )(?:raft|\[|(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun) )?{TIMESTAMP.pattern}"
    r"(?: (?:[A-Z]{1,3}[SD]T|[CEW]ET|UTC|GMT)\b)?[\]:,]?\s*"
)
# These prefixes are unambiguous.
_PREFIXES: Final = [
    re.compile(pattern)
    for pattern in (
        r"\[pod/(?P<host>[^/\]]{1,253})/(?P<program>[^\]]{1,100})\] ?",  # kubectl logs --prefix
        r"\S{1,8} {1,2}\d\d? \d\d:\d\d:\d\d (?=\S+ \S+: )",  # journald's timestamp in another language
        r"std(?:out|err) [FP](?: |$)",  # the container runtime's log files
        rf"(?:(?P<host>{_NAME}) )?(?P<program>{_PROGRAM})\[\d{{1,10}}\]:(?: |$)",  # journald, syslog
        rf"(?:(?P<host>{_NAME}) )?(?P<program>kernel|systemd|kubelet): ",
        rf"(?:[\d:]{{5,8}} )?(?=[A-Za-z]\S)(?P<host>{_NAME})(?:@\S{{1,100}})? +\|(?: |$)",  # Docker Compose, Swarm
        r"(?:[\w./-]{0,200}/)?(?P<host>[\w.-]{1,100})\.(?:log|txt|out)(?:\.\d+)?:(?:\d+:)?",  # grep
        r">+(?: |$)|`+|</?(?:pre|code)>|<\d{1,3}>(?:1 )?",  # Markdown, HTML, syslog's priority
    )
]
# Without a process ID, this could also be the start of a sentence.
_SYSLOG_TAG: Final = re.compile(rf"(?P<host>{_NAME}) (?P<program>{_PROGRAM}): ")
# Process supervisors label each line with the service's name, as in `vault: ` or `[consul.1] `.
_SERVICE_TAG: Final = re.compile(rf"\[?(?P<program>{ANY_PROGRAM})(?:[.(\[]\S{{1,60}})?[:\]] +")
_KERNEL_UPTIME: Final = re.compile(r"\[ *\d{1,9}\.\d{6}\] ")
# These are prefixes only in front of a log line.
_AMBIGUOUS_PREFIXES: Final = [
    re.compile(pattern)
    for pattern in (
        r"[-*+|] +|\d{1,7}[:.]?\s+|\d{10}\.\d{1,9} ",  # bullets, tables, line numbers, Unix time
        rf"(?P<host>{_NAME}) (?P<program>{_PROGRAM}) (?:\d+|-) \S+ - ",  # RFC 5424
        rf"\[?(?P<host>{_NAME})\]?:?\s+(?:(?P<program>[a-z][\w-]{{0,60}}):? +)?(?={_LOG_START})",  # pdsh, stern
        rf'"(?P<host>{_NAME})"," *',  # a CSV row among other lines
    )
]
_LOG_START_PATTERN: Final = re.compile(rf"\s*(?:{_LOG_START}|==> |\[[A-Z]{{3,5}}\])")
_NO_PREFIX: Final = re.compile(rf'\[(?:{LEVEL_WORD})\]|\{{"|[CEWNID] \| |time="')


def strip_prefixes(text: str, line: ParsedLine) -> str:
    """Return `text` without its prefixes, and record their host, program, and timestamp in `line`."""
    follows_syslog_time = False
    for _ in range(_MOST_PREFIXES):
        text = text.lstrip()
        if _NO_PREFIX.match(text):
            break
        if match := _TIME_PREFIX.match(text):
            line.timestamp = timestamp_of(match) or line.timestamp
            follows_syslog_time = match["date"][0].isalpha()
        elif match := _KERNEL_UPTIME.match(text):
            line.program = "kernel"  # If this is `journalctl -o short-monotonic`, the real program follows.
        elif match := _named_prefix(text, follows_syslog_time=follows_syslog_time):
            names = match.groupdict()
            line.host = names.get("host") or line.host
            line.program = (names.get("program") or line.program).rpartition("/")[2]
            follows_syslog_time = False
        else:
            break
        text = text[match.end() :]
    return text


def _named_prefix(text: str, *, follows_syslog_time: bool) -> re.Match[str] | None:
    for pattern in _PREFIXES:
        if match := pattern.match(text):
            return match
    if (match := _SYSLOG_TAG.match(text)) and (follows_syslog_time or _LOG_START_PATTERN.match(text, match.end())):
        return match
    if (match := _SERVICE_TAG.match(text)) and SERVER_OUTPUT.match(text, match.end()):
        return match
    for pattern in _AMBIGUOUS_PREFIXES:
        if (match := pattern.match(text)) and has_level(text[match.end() :]):
            return match
    return None
