"""Convert the `simple` and `table` formats of etcdctl to the documents that its `json` format has."""

import re
from collections.abc import Callable
from typing import Any, Final

from raftsim.products.line_cursor import LineCursor
from raftsim.products.terminal_text import Line

Cells = list[str]
Item = dict[str, Any]

_FLAGS: Final = ("true", "false")
_ID: Final = re.compile(r"[0-9a-f]{1,16}")
_URLS: Final = re.compile(r"(?:[a-z]++://[^\s,]++(?>(?:,[a-z]++://[^\s,]++)*))?")
_BORDER: Final = re.compile(r"[+|][-+|: ]*-[+|]")
_TABLE_ROW: Final = re.compile(r"\|.*\|")
_SIMPLE_ROW: Final = re.compile(r"[^\s,|]++, .*")
_FIRST_TITLES: Final = ("ID", "ENDPOINT")
_STATUS_ERROR: Final = re.compile(r"etcdserver: no leader|(?:memberID:\d++\s++)?alarm:(?:NOSPACE|CORRUPT)")
_DOWNGRADE_COLUMNS: Final = re.compile(r"[\s,]*+(?:\d++\.\d++\.\d++, )?(?:true|false)?")


def take_rows(lines: LineCursor) -> Any:
    """Consume the output of `member list`, `endpoint status`, or `endpoint health`. Raises Unreadable.

    Return the equivalent JSON document, or None if the current line doesn't start one of these outputs.
    """
    first = lines.peek()
    if first.fullmatch(_BORDER) or first.fullmatch(_TABLE_ROW):
        return _take_table(lines)
    for parse in (_member, _status):
        items = []
        while lines.peek().fullmatch(_SIMPLE_ROW) and (item := parse(_simple_cells(lines.peek()))):
            items.append(item)
            lines.take()
        if items:
            return _document(parse, items)
    return None


def _simple_cells(line: Line) -> Cells:
    return [cell.strip() for cell in f"{line.text} ".split(", ")]  # the last cell may be empty


def _take_table(lines: LineCursor) -> Any:
    first = lines.peek()
    has_top_border = _skip_border(lines)
    if not _is_header(lines.peek()):
        raise first.error("starts a table that has no complete header")
    lines.take()
    is_markdown = lines.peek().text.startswith("|")
    has_separator = _skip_border(lines)
    is_framed = has_top_border or (has_separator and not is_markdown)
    rows = _take_table_rows(lines)
    if not rows and not has_separator:
        raise first.error("starts a table that has no complete header")
    if not _skip_border(lines) and rows and is_framed:
        raise lines.peek().error() if lines else first.error("starts a truncated table, which has no bottom border")
    if not rows:
        return []
    parse = next((parse for parse in (_member, _status, _health) if parse(rows[0][1])), _member)
    items = []
    for line, cells in rows:
        item = parse(cells)
        if item is None:
            raise line.error()
        items.append(item)
    return _document(parse, items)


def _is_header(line: Line) -> bool:
    return bool(line.fullmatch(_TABLE_ROW)) and line.text.split("|")[1].strip().upper() in _FIRST_TITLES


def _skip_border(lines: LineCursor) -> bool:
    """Consume the current line if it's a border, and return whether it was."""
    return bool(lines.peek().fullmatch(_BORDER) and lines.take())


def _take_table_rows(lines: LineCursor) -> list[tuple[Line, Cells]]:
    """Consume rows up to the next border or header. etcdctl wraps long cells onto lines whose first cell is empty."""
    rows: list[tuple[Line, list[Cells]]] = []
    while lines.peek().fullmatch(_TABLE_ROW) and not lines.peek().fullmatch(_BORDER) and not _is_header(lines.peek()):
        line = lines.take()
        cells = [cell.strip() for cell in line.text[1:-1].split("|")]
        if cells[0]:
            rows.append((line, [cells]))
        elif rows and len(cells) == len(rows[-1][1][0]):
            rows[-1][1].append(cells)
        else:
            raise line.error()
    return [(line, [" ".join(filter(None, column)) for column in zip(*parts, strict=True)]) for line, parts in rows]


def _document(parse: Callable[[Cells], Item | None], items: list[Item]) -> Any:
    return {"members": items} if parse is _member else items


def _member(cells: Cells) -> Item | None:
    """Parse a row of `member list`. Without the last column, it's unknown whether the member is a learner."""
    if len(cells) not in (5, 6):
        return None
    id, status, name, peer_urls, client_urls, *learner = cells
    has_urls = bool(peer_urls and _URLS.fullmatch(peer_urls) and _URLS.fullmatch(client_urls))
    if not (_ID.fullmatch(id) and status == ("started" if name else "unstarted") and has_urls):
        return None
    if learner and learner[0] not in _FLAGS:
        return None
    return {
        "ID": id,
        "name": name,
        "peerURLs": peer_urls.split(","),
        "clientURLs": client_urls.split(",") if client_urls else [],
        "isLearner": learner[0] == "true" if learner else None,
    }


def _status(cells: Cells) -> Item | None:
    """Parse a row of `endpoint status`. The number of columns between the version and the flags varies by release."""
    leader_column = next((column for column, cell in enumerate(cells) if cell in _FLAGS), 0)
    if leader_column < 4 or not _ID.fullmatch(cells[1]) or not cells[2][:1].isdigit():
        return None
    endpoint, id, version = cells[:3]
    is_leader, *rest = cells[leader_column:]
    if len(rest) == 2:  # etcdctl 3.3 prints only the term and the index
        rest = ["false", *rest, "0", ""]
    if len(rest) < 5 or rest[0] not in _FLAGS or not all(number.isdecimal() for number in rest[1:4]):
        return None
    last_columns = ", ".join(rest[4:])
    if not _DOWNGRADE_COLUMNS.fullmatch(_STATUS_ERROR.sub("", last_columns)):
        return None
    status = {
        "header": {"member_id": id},
        "version": version,
        "isLeader": is_leader == "true",
        "isLearner": rest[0] == "true",
        "raftIndex": rest[2],
        "raftAppliedIndex": rest[3],
        "errors": _STATUS_ERROR.findall(last_columns),
    }
    return {"Endpoint": endpoint, "Status": status}


def _health(cells: Cells) -> Item | None:
    if len(cells) != 4 or cells[1] not in _FLAGS:
        return None
    return {"endpoint": cells[0], "health": cells[1] == "true", "error": cells[3]}
