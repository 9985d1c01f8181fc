"""The dashboard's table of servers."""

from typing import Final

from rich.text import Text

from raftsim.cli.dashboard.cluster_view import DOWN, ClusterView, ServerView
from raftsim.cli.dashboard.drawing import KEY_STYLE, Canvas, Symbols
from raftsim.cli.printing.terminal import Style, role_style
from raftsim.local_cluster.cluster_status import Membership
from raftsim.raft.roles import FOLLOWER, LEADER, PRE_CANDIDATE

_LOG_CELLS: Final = 8
_GAP: Final = "  "
_NUMBERS: Final = ("TERM", "COMMIT", "LAG", "PID")
# These widths keep the columns from moving as the cells change.
_LEAST_WIDTHS: Final = {"ROLE": len(f"* {PRE_CANDIDATE}"), "LOG": _LOG_CELLS, "NOTE": len("isolated, acts as leader")}
_DROP_ORDER: Final = ("PID", "RPC", "HTTP", "LOG")  # the columns that a narrow terminal omits


def server_table(canvas: Canvas, view: ClusterView, height: int) -> list[Text]:
    """Return the headings and a row for each server. If they don't fit, ordinary followers are omitted first."""
    servers = list(view.servers)
    if len(servers) >= height:
        notable = sorted(
            servers,
            key=lambda server: (server.name != view.cursor, server.role != LEADER, not _note(server, view).plain),
        )
        servers = [server for server in servers if server in notable[: max(1, height - 2)]]
    rows = [_cells(server, view, canvas.symbols) for server in servers]
    headings = {name: Text(name, Style.DIM) for name in rows[0]}
    widths = _column_widths([headings, *rows], canvas.width)
    lines = [canvas.fit(_join(row, widths)) for row in (headings, *rows)]
    if omitted := len(view.servers) - len(servers):
        lines.append(canvas.fit(Text(f"and {omitted} more (enlarge the window to see them)", Style.DIM)))
    return lines[:height]


def _column_widths(rows: list[dict[str, Text]], available: int) -> dict[str, int]:
    widths = {name: max(_LEAST_WIDTHS.get(name, 0), *(row[name].cell_len for row in rows)) for name in rows[0]}
    widths["NOTE"] = _LEAST_WIDTHS["NOTE"]
    for name in _DROP_ORDER:
        if sum(widths.values()) + len(_GAP) * (len(widths) - 1) > available:
            del widths[name]
    return widths


def _join(row: dict[str, Text], widths: dict[str, int]) -> Text:
    cells = []
    for name, width in widths.items():
        padding = " " * (width - row[name].cell_len)
        cells.append(Text.assemble(padding, row[name]) if name in _NUMBERS else Text.assemble(row[name], padding))
    line = Text(_GAP).join(cells)
    line.rstrip()
    return line


def _cells(server: ServerView, view: ClusterView, symbols: Symbols) -> dict[str, Text]:
    progress, lag = server.progress, view.lag(server)
    number_style = "" if server.is_responding else Style.DIM  # the numbers are out of date
    return {
        "NAME": _name(server, view),
        "ROLE": _role(server, view, symbols),
        "TERM": Text(str(progress.term if progress else "-"), number_style),
        "COMMIT": Text(str(progress.commit_index if progress else "-"), number_style),
        "LAG": Text("-" if lag is None else str(lag), Style.WARNING if lag else Style.DIM),
        "LOG": _log(server, view, symbols),
        "HTTP": Text(server.plan.http_address, Style.DIM),
        "RPC": Text(server.plan.rpc_address, Style.DIM),
        "PID": Text(str(server.pid or "-"), Style.DIM),
        "NOTE": _note(server, view),
    }


def _name(server: ServerView, view: ClusterView) -> Text:
    if server.name == view.cursor:
        return Text(f"> {server.name}", f"{KEY_STYLE} reverse")
    margin = "  " if view.cursor else ""
    return Text(margin + server.name, Style.BOLD if server.is_responding else Style.DIM)


def _role(server: ServerView, view: ClusterView, symbols: Symbols) -> Text:
    symbol = {LEADER: symbols.leader, FOLLOWER: symbols.up, DOWN: symbols.down}.get(server.role, symbols.campaigning)
    style = role_style(server.role)
    if server.role == LEADER and (server != view.leader or not view.is_writable):
        style = Style.WARNING
    elif not server.membership.is_member:
        style = Style.DIM
    return Text(f"{symbol} {server.role}", style)


def _log(server: ServerView, view: ClusterView, symbols: Symbols) -> Text:
    """Return one cell for each of the cluster's latest entries."""
    cells = Text()
    if server.progress is None or not server.membership.is_member:
        return cells
    newest = max(other.progress.last_log_index for other in view.servers if other.progress)
    for index in range(max(1, newest - _LOG_CELLS + 1), newest + 1):
        if index <= server.progress.commit_index:
            cells.append(symbols.committed, Style.GOOD if server.is_responding else Style.DIM)
        elif index <= server.progress.last_log_index:
            cells.append(symbols.uncommitted, Style.WARNING)
        else:
            cells.append(symbols.missing, Style.BAD)
    return cells


def _note(server: ServerView, view: ClusterView) -> Text:
    if server.role == LEADER and server.is_isolated:
        return Text("isolated, acts as leader", Style.WARNING)
    if server.role == LEADER and view.leader and server != view.leader:
        return Text(f"stale, replaced by {view.leader.name}", Style.WARNING)
    if server.membership is Membership.UNKNOWN:
        return Text()
    if not server.membership.is_member:
        return Text("removed" if server.membership is Membership.REMOVED else "not a peer", Style.DIM)
    if server.is_isolated:
        return Text("isolated", Style.WARNING)
    if not server.is_responding:
        return Text(f"still a {server.membership.value}", role_style(server.role))
    return Text(server.membership.value if server.membership is Membership.NON_VOTER else "")
