"""Insert calls to raftsim into copies of a solution's files, without changing any line numbers."""

import re
from collections.abc import Iterator
from typing import Final

from raftsim.grader.lab.toolchain import PACKAGE

# The functions that the inserted code calls. Every package with hooks gets a copy.
DECLARATIONS: Final = (
    "var raftsimAt, raftsimBeforeLock, raftsimLoop = raftsim.At, raftsim.BeforeLock, raftsim.Loop\n"
    "var raftsimCall, raftsimSaved = raftsim.Call, raftsim.Saved"
)

_INDENT: Final = rb"(?m)^[ \t]*"
_TARGET: Final = rb"\*?\w+(?:\.\w+|\[[^\n=]*?\])+"
_ASSIGNMENT: Final = re.compile(_INDENT + rb"(?=(%b(?:, *%b)*) *(?:[-+]?=[^=]|\+\+|--))" % (_TARGET, _TARGET))
_ATOMIC_WRITE: Final = re.compile(
    _INDENT + rb"(?=atomic\.(?:Store|Add|Swap|Compare)\w+\([\w.*()]*&([\w.]+)|([\w.]+)\.(?:Store|Add|[Ss]et)\()"
)
_FIELD_POINTER: Final = re.compile(rb"(?m)^[ \t]*(\w+) *:?= *[\w.*()]*&(\w+(?:\.\w+)+)")
_POINTER_WRITE: Final = re.compile(_INDENT + rb"(?=atomic\.(?:Store|Add|Swap|Compare)\w+\((\w+),)")
_LOG_WRITE: Final = re.compile(_INDENT + rb"(?=(\w+\.\w+)\.(?i:append|trunc|add|cut|trim)\w*\()")
_APPLY: Final = re.compile(_INDENT + rb"(?=(?i:[\w.]*apply\w*) *<- *(?!chan\b)[\w*])")
_APPLY_CASE: Final = re.compile(rb"(?m)^([ \t]*)(select \{\s*case (?i:[\w.]*apply\w*) *<-)")
_LOCK: Final = re.compile(rb"(?m)^([ \t]*)([\w.]+\.R?Lock\(\))(?=[ \t]*(?:\r?$|//|;))")
_LOOP: Final = re.compile(_INDENT + rb"for(?: (?:(?!\brange\b)[^;{\n])*)? ?\{(?=[ \t]*(?:\r?$|//|\}))")
_SLEEP: Final = re.compile(rb"\btime\.Sleep\(")
_PERSISTER_WRITE: Final = re.compile(_INDENT + rb"(?=([\w.]+)\.(?:raftstate|snapshot)(?:, *[\w.]+)* *=[^=])")
_CALL: Final = re.compile(rb"func \((\w+) \*ClientEnd\) Call\((\w+) string, (\w+)[^,]*, (\w+) [^)]*\) bool \{")


def with_hooks(text: bytes, loop_numbers: Iterator[int]) -> bytes:
    """Add the hooks that record source locations, delay goroutines, and detect busy loops."""
    text = _LOOP.sub(lambda loop: b"%b raftsimLoop(%d);" % (loop[0], next(loop_numbers)), text)
    for statement in (_ASSIGNMENT, _ATOMIC_WRITE, _LOG_WRITE):
        text = statement.sub(_record_targets, text)
    text = _POINTER_WRITE.sub(_record_pointee, text)
    text = _SLEEP.sub(rb"\g<0>1+", text)  # a real sleep ends after its deadline, never exactly on it
    text = _APPLY.sub(rb'\g<0>raftsimAt("apply"); ', text)
    text = _APPLY_CASE.sub(rb'\1raftsimAt("apply"); \2', text)
    return _LOCK.sub(rb'\1raftsimBeforeLock(); \2; raftsimAt("lock")', text)


def _record_targets(statement: re.Match[bytes]) -> bytes:
    if _continues_expression(statement):
        return statement[0]
    targets = re.sub(rb"\[.*\]|[^\w.,]", b"", next(filter(None, statement.groups())))
    return b'%braftsimAt("%b"); ' % (statement[0], targets)


def _record_pointee(statement: re.Match[bytes]) -> bytes:
    """Record an atomic write through a local pointer as a write to the field that it points to."""
    text, start = statement.string, statement.start()
    function_start = max(text.rfind(b"\nfunc ", 0, start), 0)
    field = dict(_FIELD_POINTER.findall(text, function_start, start)).get(statement[1])
    if field is None or _continues_expression(statement):
        return statement[0]
    return b'%braftsimAt("%b"); ' % (statement[0], field)


def _continues_expression(line: re.Match[bytes]) -> bool:
    """Return whether the previous line ends in a way that makes this line part of the same statement."""
    text, start = line.string, line.start()
    previous = text[text.rfind(b"\n", 0, max(start - 1, 0)) + 1 : start].partition(b"//")[0].rstrip()
    return previous.endswith((b",", b"(", b"&&", b"||", b" +", b" -", b"=", b"<-"))


def is_persister(text: bytes) -> bool:
    return b"type Persister struct" in text and b"raftstate" in text


def with_save_hooks(text: bytes) -> bytes:
    """Make the methods in persister.go report their writes."""
    return re.sub(
        rb"(?ms)^func \((\w+) \*Persister\).*?^\}",
        lambda method: _PERSISTER_WRITE.sub(lambda write: _report_save(write, receiver=method[1]), method[0]),
        text,
    )


def _report_save(write: re.Match[bytes], receiver: bytes) -> bytes:
    return write[0] + (b"defer raftsimSaved(%b); " % receiver if write[1] == receiver else b"")


def has_call(text: bytes) -> bool:
    return _CALL.search(text) is not None and b"endname" in text


def with_call_hook(text: bytes) -> bytes:
    """Make labrpc's `Call` use raftsim's network."""
    return _CALL.sub(rb"\g<0> if true { return raftsimCall(\1.endname, \2, \3, \4) };", text)


def go_file(package: str, declarations: str) -> bytes:
    """Return a Go file that imports raftsim.

    That import also makes raftsim set the seed and redirect stdout before the package is initialized.
    """
    return f'package {package}\nimport raftsim "{PACKAGE}"\n{declarations}\n'.encode()
