"""Write a report to disk as an HTML page and a JSON file with the same data."""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from raftsim.base.errors import BAD_INPUT, Failure
from raftsim.base.report_kinds import DATA_INDENT, REPORT_DATA, data_file
from raftsim.report.report_model import Run, document
from raftsim.report.report_page import page


def write_report(file: str, runs: Sequence[Run]) -> None:
    """Write the HTML report for these runs, with their JSON data next to it. Raises Failure."""
    save_report(file, page(runs), document(runs))


def save_report(file: str, page: str, data: Mapping[str, Any]) -> None:
    """Write `page` to `file`, and write `data` to a .json file with the same base name. Raises Failure."""
    try:
        Path(file).write_text(page, encoding="utf-8")
        REPORT_DATA.write(data_file(file), json.dumps(data, ensure_ascii=True, indent=DATA_INDENT) + "\n")
    except OSError as error:
        raise Failure(f"-report: can't write {error.filename}: {error.strerror}", code=BAD_INPUT) from None
