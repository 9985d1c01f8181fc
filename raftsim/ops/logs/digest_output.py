"""Format the digest as text and JSON. The HTML report uses the same headings and captions."""

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Any, Final

from raftsim.base.phrases import counted
from raftsim.ops.logs.digest import MAX_GROUPS, Digest, Group, template
from raftsim.ops.logs.digest_ranking import Location, Selection, ranked, select
from raftsim.ops.logs.events import UNNAMED, clock
from raftsim.ops.logs.excerpts import excerpt, line_excerpt
from raftsim.ops.logs.log_line import Level
from raftsim.trace.sentences import printable

_NAMED_SERVERS: Final = 4
_LINE_BREAKS_AND_TABS: Final = re.compile(r"[\r\n\t\N{NO-BREAK SPACE}]+")
_LEVEL_NOUNS: Final = {Level.FATAL: "fatal error", Level.ERROR: "error", Level.WARN: "warning", Level.INFO: "info line"}


def digest_text(digest: Digest, quoted: Collection[Location] = ()) -> str:
    """Format the most important groups for a terminal, or return "" if there are none.

    `quoted` has the file and number of each line that the output already shows as evidence.
    """
    selection = select(digest, quoted)
    paragraphs = [
        "\n".join([f"{heading}:", *_group_lines(groups)]) for heading, groups in sections(selection, bool(quoted))
    ]
    if selection.hidden:
        paragraphs.append(f"Not shown: {size(selection.hidden)}. Use -json or -report to see every group.")
    if digest.overflow:
        paragraphs.append(overflow_note(digest))
    return "\n\n".join(paragraphs)


def digest_json(digest: Digest) -> dict[str, Any]:
    """Return every group, most important first, and the number of lines that are in no group."""
    return {"Groups": [_group_json(group) for group in ranked(digest.groups)], "Overflow": digest.overflow}


def has_problems(digest: Digest) -> bool:
    """Check whether any warning or error isn't known to be harmless."""
    return digest.overflow > 0 or any(not group.is_noise for group in digest.groups)


def sections(selection: Selection, follows_evidence: bool) -> list[tuple[str, list[Group]]]:
    """Return the heading and groups of each section that isn't empty."""
    subject = "Other warnings and errors" if follows_evidence else "Warnings and errors"
    headed_groups = [
        (f"{subject}, most important first", selection.own),
        ("Logged by other programs, so possibly unrelated", selection.others),
        ("Usually harmless on their own", selection.harmless),
    ]
    return [(heading, groups) for heading, groups in headed_groups if groups]


def caption(group: Group) -> str:
    """Summarize a group, such as "3 errors on n1, 2024-02-06 08:20:11 to 08:20:31 (disk full)"."""
    text = counted(group.count, _LEVEL_NOUNS.get(group.example.level, "line"))
    if group.servers not in ([], [UNNAMED]):
        text += f" on {_server_list(group)}"
    if group.first_time:
        text += f", {_time_range(group)}"
    if group.error_class:
        text += f" ({group.error_class.label})"
    return text


def size(groups: Sequence[Group]) -> str:
    lines = sum(group.count for group in groups)
    is_harmless = all(group.is_noise for group in groups)
    return f"{counted(len(groups), 'more group')} with {counted(lines, 'harmless line' if is_harmless else 'line')}"


def overflow_note(digest: Digest) -> str:
    return (
        f"The logs have more than {MAX_GROUPS:,} kinds of warnings and errors, so raftsim only counted the least "
        f"important ones ({counted(digest.overflow, 'line')}). Analyze a shorter period to see them."
    )


def _group_lines(groups: Sequence[Group]) -> Iterator[str]:
    for group in groups:
        example = group.example
        yield printable(f"  {caption(group)}")
        one_line = _LINE_BREAKS_AND_TABS.sub(" ", line_excerpt(example))
        yield printable(f"    {example.file}:{example.number}: {one_line}")


def _server_list(group: Group) -> str:
    names = ", ".join(group.servers[:_NAMED_SERVERS])
    return f"{names}, and others" if group.has_more_servers or len(group.servers) > _NAMED_SERVERS else names


def _time_range(group: Group) -> str:
    first, last = clock(group.first_time, date=True), clock(group.last_time, date=True)
    if first == last:
        return first
    is_same_day = first.rpartition(" ")[0] == last.rpartition(" ")[0]
    return f"{first} to {clock(group.last_time) if is_same_day else last}"


def _group_json(group: Group) -> dict[str, Any]:
    example = group.example
    return {
        "Template": template(example.message or example.text),
        "Level": example.level.name.lower(),
        "Count": group.count,
        "First": _timestamp(group.first_time),
        "Last": _timestamp(group.last_time),
        "Servers": group.servers,
        "Error": excerpt(example.error),
        "ErrorClass": str(group.error_class or ""),
        "Role": str(group.role or ""),
        "Own": example.own,
        "Example": {"File": example.file, "Line": example.number, "Text": line_excerpt(example)},
    }


def _timestamp(time: float) -> str | None:
    return clock(time, date=True) if time else None
