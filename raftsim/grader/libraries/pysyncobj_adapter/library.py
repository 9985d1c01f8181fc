"""PySyncObj's catalog entry and known issues."""

from pathlib import Path
from typing import Final

from raftsim.grader.libraries.catalog import Library, PythonAdapter
from raftsim.grader.libraries.known_issues import KnownIssue, Symptom
from raftsim.grader.libraries.versions import Versions


def _fixed_issue(number: int, title: str, symptom: Symptom, fixed_in: str) -> KnownIssue:
    url = f"https://github.com/bakwc/PySyncObj/issues/{number}"
    return KnownIssue(f"bakwc/PySyncObj#{number}", url, title, (symptom,), Versions(before=fixed_in))


_OLDER_TERM: Final = Symptom(("commit quorum",), ("whose entry is from term",))
_UNSAVED_VOTE: Final = Symptom(("durable before send",), ("before the vote was durable",))

LIBRARY: Final = Library(
    name="pysyncobj",
    directory=Path(__file__).parent,
    adapter=PythonAdapter(project="pysyncobj", package="pysyncobj"),
    aliases=("bakwc/PySyncObj",),
    untested=("the background thread", "snapshots in a forked process", "the TCP transport"),
    known_issues=(
        _fixed_issue(166, "The commit index decreases", Symptom(("commit index rises",)), "0.3.12"),
        _fixed_issue(167, "The match index decreases", Symptom(("match index rises",)), "0.3.12"),
        _fixed_issue(169, "A leader commits entries from older terms", _OLDER_TERM, "0.3.12"),
        _fixed_issue(202, "The term and the vote aren't saved", _UNSAVED_VOTE, "0.3.16"),
    ),
)
