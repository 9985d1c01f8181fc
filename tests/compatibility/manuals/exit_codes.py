"""Records the exit codes of the released manual: `python -m tests.compatibility.manuals.exit_codes [PAGE...]`

The commands run with that release's own code. The file has the ones that didn't exit with 0, by page and line.
"""

import json
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.isolation import isolate
from tests.compatibility.manuals.pages import Page, released_pages
from tests.compatibility.manuals.transcript import run_page
from tests.compatibility.releases import MANUAL_COMMIT, source_of
from tests.docs.play import Installation

FILE = Path(__file__).with_name("exit_codes.json")


def recorded() -> dict[str, dict[str, list[int]]]:
    return json.loads(FILE.read_text())


def record(page: Page, source: Path) -> None:
    installation = Installation(source, source / "scenarios", (sys.executable, "-m", "raftsim"))
    with TemporaryDirectory() as directory:
        results = run_page(page, Path(directory), installation)
    failures = {result.command.line: result.exit_codes for result in results if any(result.exit_codes)}
    names = {listed.name for listed in released_pages()}  # This drops the previous release's other pages.
    pages = sorted((name, codes) for name, codes in (recorded() | {page.name: failures}).items() if name in names)
    FILE.write_text("{\n" + ",\n".join(f"  {json.dumps(name)}: {json.dumps(codes)}" for name, codes in pages) + "\n}\n")


def main(names: list[str]) -> None:
    isolate()
    with TemporaryDirectory() as directory:
        source = source_of(MANUAL_COMMIT, Path(directory), paths=())
        for page in released_pages():
            if not names or page.name in names:
                record(page, source)


if __name__ == "__main__":
    main(sys.argv[1:])
