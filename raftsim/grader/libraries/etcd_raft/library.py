"""The catalog's entry for etcd-io/raft, and its known issues."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from raftsim.grader.libraries.catalog import GoAdapter, GoModule, Library

_NAME: Final = "etcd-io/raft"
_MODULE: Final = "go.etcd.io/raft/v3"
_ENTRY_TERM: Final = r"^type Entry struct \{[^}]*\bTerm +"

LIBRARY: Final = Library(
    _NAME,
    Path(__file__).parent,
    GoAdapter(
        modules=(GoModule(_MODULE),),
        tags={"v3_6": rf"{_ENTRY_TERM}uint64", "v3_7": rf"{_ENTRY_TERM}\*uint64"},
    ),
    aliases=("etcd", _MODULE, f"github.com/{_NAME}"),
)
