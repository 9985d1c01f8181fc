"""Updates the command output shown on pages: `python -m tests.docs.refresh docs/tutorial.md`.

Without a page it updates the tables of steps and faults in the reference of the scenario language.

Output that still matches stays unchanged. Review the diff before you commit it: the surrounding text must still fit.
"""

import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.docs import step_rows
from tests.docs.play import differences


def refresh(page: Path) -> int:
    """Play `page` and replace the output that differs. Returns the number of replacements."""
    with TemporaryDirectory() as directory:
        found = differences(page, Path(directory))
    lines = page.read_text().splitlines()
    for difference in reversed(found):
        first = difference.command.line - 1
        lines[first : first + len(difference.command.output)] = difference.actual
    page.write_text("\n".join(lines) + "\n")
    return len(found)


if __name__ == "__main__":
    if not sys.argv[1:]:
        print(f"{step_rows.PAGE}: {step_rows.write()} rows changed")  # noqa: T201
    for name in sys.argv[1:]:
        print(f"{name}: {refresh(Path(name).absolute())} outputs replaced")  # noqa: T201
