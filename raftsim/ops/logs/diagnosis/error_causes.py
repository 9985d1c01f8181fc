"""Infer a likely cause from a line's inner error.

The same error means different things for different operations. For example, `cannot assign requested address` is a
wrong address when a server listens, but an unreachable address or a lack of local ports when it connects.
"""

import re
from typing import Final

from raftsim.ops.logs.inner_errors import OS_ERRORS, ErrorClass
from raftsim.ops.logs.log_line import Level, LogLine
from raftsim.ops.logs.matches import Match

RELAYED_CAUSE: Final = "remote-error"
BACKEND_CAUSE: Final = "storage-backend-error"
UNREACHABLE_BACKEND_CAUSE: Final = "storage-backend-unreachable"
BUG_CAUSE: Final = "runtime-error"

# Errors that a healthy server doesn't get, and the likely cause for each.
SERIOUS_ERRORS: Final = {
    ErrorClass.CERTIFICATE: "refused-certificate",
    ErrorClass.CERTIFICATE_EXPIRED: "certificate-expired",
    ErrorClass.CLUSTER_MISMATCH: "other-cluster",
    ErrorClass.DISK_FULL: "disk-full",
    ErrorClass.DISK_IO: "disk-error",
    ErrorClass.MEMORY: "out-of-memory",
    ErrorClass.OPEN_FILES: "open-files",
    ErrorClass.QUOTA: "quota",
    ErrorClass.READ_ONLY: "disk-error",
}
# Errors that can also come from a single bad request or an optional feature.
_OTHER_ERRORS: Final = {
    ErrorClass.ACL: "access-denied",
    ErrorClass.ADDRESS_IN_USE: "port-in-use",
    ErrorClass.ADDRESS_UNAVAILABLE: "address-unavailable",
    ErrorClass.CONFIGURATION: "bad-configuration",
    ErrorClass.CORRUPT: "damaged-data",
    ErrorClass.CREDENTIALS: "cloud-credentials",
    ErrorClass.DNS: "name-not-resolved",
    ErrorClass.ENCRYPTION_KEY: "wrong-key",
    ErrorClass.FORMAT_VERSION: "other-version",
    ErrorClass.KMS_KEY: "kms-key",
    ErrorClass.LICENSE: "invalid-license",
    ErrorClass.LOCKED: "locked",
    ErrorClass.MISSING_FILE: "missing-file",
    ErrorClass.PERMISSION: "no-permission",
    ErrorClass.RATE_LIMIT: "limit-reached",
    ErrorClass.TLS_MISMATCH: "tls-mismatch",
    ErrorClass.TOO_LARGE: "too-large",
}
# Errors that only identify a cause if the server exits with them.
_FATAL_ERRORS: Final = {ErrorClass.DECODE: "undecodable-data", ErrorClass.UNEXPECTED_EOF: "undecodable-data"}

# Causes whose errors have several explanations.
_AMBIGUOUS_CAUSES: Final = ("access-denied", "limit-reached", "no-local-address", "too-large", "undecodable-data")
# Causes whose errors a working server also logs, as for one bad request or while a peer restarts.
_AMBIGUOUS_UNLESS_FATAL: Final = (
    "bad-configuration", "damaged-data", "locked", "missing-file", "missing-socket", "name-not-resolved",
    "not-permitted", "other-version", "wrong-key",
)  # fmt: skip

# Errors that mean the same whether the server or one of its clients logs them.
_ERRORS_OF_ANY_WRITER: Final = (ErrorClass.CERTIFICATE, ErrorClass.CERTIFICATE_EXPIRED, ErrorClass.TLS_MISMATCH)

_SEARCHED_CHARS: Final = 2000
_SHORTEST_REASON: Final = 30
_LONGEST_REASON: Final = 200
_LONGEST_CHAIN: Final = 400

# What follows one of these markers was reported by another process.
_RELAYED: Final = re.compile(
    r"rpc error|error making api request|unexpected response code|\bpq: |sqlstate|\berror \d{4}\b[ :]"
)
_OUTGOING: Final = r"\bdial (?:tcp|udp)|\b(?:connect|connectex|sendto|sendmsg): "
_NOT_STORED_DATA: Final = (
    r"plugin|artifact|download|upload|\bs3\b|\bhttps?\b|\b(?:read|dial) tcp|config|\.hcl|\.ya?ml|character '<'"
    r"|hash check failed"
)
_UNWRITTEN_FILE: Final = r"\bfile\b.{0,400}(?:invalid character '\\+x00'|unexpected end of json input)"
_NO_MENTION_OF_STORAGE: Final = r"\A(?!.*(?:raft|\bwal|bolt|\bdb\b|snap|storage|backend|database|fsm|page|mvcc))"

_GO_RUNTIME_ERROR: Final = re.compile(
    r"nil pointer dereference|(?:index|bounds|len|cap) out of range|nil map|concurrent map |(?:closed|nil) channel"
    r"|interface conversion: |stack overflow|divide by zero|negative waitgroup|unlock of unlocked"
)
_ASSERTION: Final = re.compile(r"\b(?:unexpected|assertion|should (?:never|not)|impossible|bug:)")
_ABOUT_STORED_DATA: Final = re.compile(r"\bwal|bolt|\bdb\b|snap|database|page|mvcc|revision|index|marshal|fault addr")
_VALIDATION: Final = re.compile(
    r"\b(?:must (?:not )?(?:be|specify|have|provide)|cannot be (?:empty|set|used)|is required|requires|invalid value)\b"
    r"|\b(?:cannot contain|incompatible with '|mutually exclusive|invalid (?:flag|config|keys))"
)
_SETTING: Final = re.compile(r"config|stanza|(?<!\S)--?[a-z]{2}|(?<![/\w])[a-z]+_[a-z]|must be (?:set|specified)")
_UNSUPPORTED_FILE_OPERATION: Final = re.compile(
    r"(?:\b(?:mmap|f?sync|fdatasync|flock)\b[^:]{0,255}|start raft|bolt file|[./]db)"
    r": (?:invalid argument|no such device|operation not supported|function not implemented|no locks available)"
)
_STORAGE_PACKAGES: Final = re.compile(r"bolt|mdb|leveldb|sqlite|[/-]wal\b|/snap\b|/mvcc\b")
# Plugins and service registration use the same clients as storage backends, so the operation has to fit too.
_STORAGE_OPERATION: Final = re.compile(
    r"restoring leases|acquire lock|upgrade check|leader advertisement|leader lookup|checking health|token check"
    r"|building kine|creating storage endpoint|error while (?:range|txn)"
    r"|(?:read|check|persist|load|list|scan|fetch|write|delete|setup)(?: \w+){0,3} "
    r"(?:leases?|lease entry|seal configuration|keyring|initialization|table|stored keys|storage|entry)\b"
)
_BACKEND_ERROR: Final = re.compile(
    r"unexpected response code: (?:5\d\d|429|403)|/v1/(?:kv|txn|session)\b|:850[01]\b|:(?:5432|3306|2379|26257)\b"
    r"|\bpq: |sqlstate|\berror \d{4}\b[ :]|driver: bad connection|invalid connection|etcdserver: |\bzk: |gocql"
    r"|dynamodb|provisionedthroughput|\bs3[.:]|slowdown|nosuchbucket|status ?code: 5\d\d|googleapi: |spanner: "
    r"|storage\.googleapis|blob\.core\.windows"
)
_BACKEND_NAMED: Final = re.compile(
    r"^storage\.(?!raft|file|cache|inmem|sealunwrapper)\w|initializing (?:ha )?storage of type (?!raft|file)"
)
_DIAL_TARGET: Final = re.compile(r"\bdial (?:tcp|udp)[46]? (?:\S{1,60}->)?([\w.:%\[\]-]{1,253}:\d{1,5}): ")
_CHAIN_TOKEN: Final = re.compile(r'"[^"]*"|[][{}]|: ')
_CERTIFICATE_NAME: Final = re.compile(r"(?:, not|validate certificate for|wanted to match) ([\w.:*-]{0,253}\w)")

# For each usual cause, the contexts in which the error means something else. The first match wins, and "" is no cause.
_OTHER_READINGS: Final = {
    "address-unavailable": ((_OUTGOING, "no-local-address"),),
    "port-in-use": ((_OUTGOING, "no-local-address"),),
    "name-not-resolved": ((r":53: (?:i/o timeout|read: connection refused|connect: )", "resolver-unreachable"),),
    "no-permission": (
        (r"\blisten (?:tcp|udp)", "port-not-permitted"),
        (r"\b(?:socket|mmap|mlock|mlockall|setrlimit|setcap|capabilit\w+)\b|\bdial tcp", "not-permitted"),
        (r"\A[^/\\]*operation not permitted", "not-permitted"),
    ),
    "missing-file": ((r"\bdial unix", "missing-socket"),),
    "out-of-memory": ((r"no buffer space|os thread|pthread_create|\bmlock|\bmmap|fork/exec", "system-limit"),),
    "open-files": ((r"inotify|files in system", "system-limit"),),
    "locked": ((r"database is locked", ""),),  # SQLite also reports this for contention within one process.
    "damaged-data": ((_NOT_STORED_DATA, ""), (_NO_MENTION_OF_STORAGE, "")),
    "undecodable-data": ((_NOT_STORED_DATA, ""), (_UNWRITTEN_FILE, "incomplete-file"), (_NO_MENTION_OF_STORAGE, "")),
    "other-version": ((r"plugin|driver|docker|envoy|\btls\b", ""),),
    "too-large": ((r"mmap too large", "database-size"),),  # This limit is the address space, not a setting.
    "wrong-key": ((r"key size", "bad-configuration"),),
    "refused-certificate": (
        (r"pem data|private key|no certificates configured|x509: malformed|system roots", "certificate-not-loaded"),
        (r"is valid for |any ip sans|not valid for any names|legacy common name", "certificate-name"),
        (r"unknown authority|unknown certificate authority", "certificate-authority"),
        (r"incompatible key usage", "certificate-usage"),
    ),
}


def infer_cause(match: Match) -> str:
    """Return the cause that the inner error points to, or ""."""
    line = match.first
    if not (line.own or match.message or match.error_class in _ERRORS_OF_ANY_WRITER):
        return ""
    text = f"{line.logger} {line.message} {line.error}"[-_SEARCHED_CHARS:].lower()
    if match.is_fatal and _GO_RUNTIME_ERROR.search(text):
        return "storage-crash" if _STORAGE_PACKAGES.search(line.fields.get("stacktrace", "")) else BUG_CAUSE
    if "panic" in text and line.level is Level.ERROR and _GO_RUNTIME_ERROR.search(text):
        return "recovered-panic"
    if match.is_fatal and match.error_class is None and (cause := _cause_of_exit(line, text)):
        return cause
    cause = _cause_of_class(match, text)
    if cause == "no-local-address" and _is_backend_failure(text):
        return UNREACHABLE_BACKEND_CAUSE
    is_vague = cause in ("", "access-denied", "limit-reached") and match.error_class is not ErrorClass.CANCELED
    return BACKEND_CAUSE if is_vague and _is_backend_failure(text) else cause


def is_ambiguous(cause: str, *, has_exited: bool) -> bool:
    """Check whether an inner error alone is too little evidence for the cause that it points to."""
    return cause in _AMBIGUOUS_CAUSES or (cause in _AMBIGUOUS_UNLESS_FATAL and not has_exited)


def _cause_of_exit(line: LogLine, text: str) -> str:
    """Return the cause of a fatal error that has no known class, based on the kind of check that failed, or ""."""
    if _UNSUPPORTED_FILE_OPERATION.search(text):
        return "unsupported-file-system"
    if "panic" in line.text.lower():
        # Corrupt data also violates assertions.
        is_in_storage = _ABOUT_STORED_DATA.search(text) or _STORAGE_PACKAGES.search(line.fields.get("stacktrace", ""))
        return BUG_CAUSE if _ASSERTION.search(text) and not is_in_storage else ""
    is_invalid_setting = _VALIDATION.search(text) and _SETTING.search(text) and not _is_relayed(text)
    return "bad-configuration" if is_invalid_setting else ""


def _is_backend_failure(text: str) -> bool:
    return bool(_BACKEND_NAMED.search(text) or (_STORAGE_OPERATION.search(text) and _BACKEND_ERROR.search(text)))


def _cause_of_class(match: Match, text: str) -> str:
    error_class, line = match.error_class, match.first
    if error_class is None:
        return ""
    causes = dict(SERIOUS_ERRORS)
    if match.message or line.level is not Level.WARN:
        causes |= _OTHER_ERRORS
    if match.is_fatal:
        causes |= _FATAL_ERRORS
    cause = causes.get(error_class, "")

    if cause and (error_class in OS_ERRORS or error_class is ErrorClass.CORRUPT) and _is_relayed(text):
        return RELAYED_CAUSE
    if cause == "bad-configuration" and not (match.is_fatal or "config" in text or "flag" in text):
        return ""  # The invalid value may come from a request.
    readings = (other for context, other in _OTHER_READINGS.get(cause, ()) if re.search(context, text))
    return next(readings, cause)


def _is_relayed(text: str) -> bool:
    """Check whether the error came in a response. RPC clients wrap their own failures to connect in the same words."""
    return bool(_RELAYED.search(text)) and not re.search(r"\bdial (?:tcp|udp|unix)", text)


def innermost_error(line: LogLine) -> str:
    """Return the end of a chain of wrapped errors, with enough of the chain to be meaningful."""
    *outer, reason = _split_chain(_tidy(_whole_error(line)))
    while outer and len(reason) < _SHORTEST_REASON:
        reason = f"{outer.pop()}: {reason}"
    return _shortened(reason, _LONGEST_REASON)


def _split_chain(chain: str) -> list[str]:
    """Split a chain of wrapped errors at each colon that's outside braces, brackets, and quotes."""
    parts, start, depth = [], 0, 0
    for token in _CHAIN_TOKEN.finditer(chain):
        if token[0] in ("{", "["):
            depth += 1
        elif token[0] in ("}", "]"):
            depth = max(depth - 1, 0)
        elif token[0] == ": " and not depth:
            parts.append(chain[start : token.start()])
            start = token.end()
    return [*parts, chain[start:]]


def _shortened(text: str, length: int) -> str:
    half = length // 2
    return text if len(text) <= length else f"{text[:half]} [...] {text[-half:]}"


def dialed_address(line: LogLine) -> str:
    """Return the address that a server failed to connect to, or ""."""
    found = _DIAL_TARGET.search(_whole_error(line)[-_SEARCHED_CHARS:])
    return found[1] if found else ""


def error_chain(line: LogLine, *, with_message: bool) -> str:
    """Return a chain of wrapped errors. Its start says which part failed, and its end says why."""
    chain = _tidy(_whole_error(line) if with_message else line.error)
    return _shortened(chain, _LONGEST_CHAIN)


def missing_name(line: LogLine) -> str:
    """Return the name or address that a certificate doesn't cover, or ""."""
    found = _CERTIFICATE_NAME.search(_whole_error(line).partition("x509: ")[2][:_SEARCHED_CHARS])
    return found[1] if found else ""


def _whole_error(line: LogLine) -> str:
    return (line.message if line.error in line.message else f"{line.message.rstrip(':')}: {line.error}") or line.text


def _tidy(error: str) -> str:
    return " ".join(error.split()).rstrip(".: ")
