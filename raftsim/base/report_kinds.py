"""The names and kinds of a report's files. A command checks them without loading the code that renders a report."""

from pathlib import Path
from typing import Final

from raftsim.base.derived_files import FileKind, json_start

DATA_INDENT: Final = 1
REPORT_DATA: Final = FileKind("report data", json_start("report|sweep|comparison", indent=DATA_INDENT))
REPORT_PAGE: Final = FileKind("report", "<!doctype html>\n<html .*?\N{MIDDLE DOT} raftsim</title>".encode())


def data_file(page: str | Path) -> Path:
    return Path(page).with_suffix(".json")
