"""The dashboard's main loop."""

from dataclasses import replace
from typing import Final, NoReturn

from rich.console import Console
from rich.text import Text

from raftsim.agent.deferred_signals import DeferredSignals
from raftsim.agent.process import poll_until
from raftsim.cli.dashboard.action_runner import ActionRunner
from raftsim.cli.dashboard.actions import Actions
from raftsim.cli.dashboard.advice import hint
from raftsim.cli.dashboard.cluster_feed import ClusterFeed
from raftsim.cli.dashboard.drawing import Canvas, terminal_symbols
from raftsim.cli.dashboard.full_screen import FullScreen, Line, Size
from raftsim.cli.dashboard.keyboard import DOWN_ARROW, ESCAPE, UP_ARROW, Key
from raftsim.cli.dashboard.layout import Frame, render, rows_of
from raftsim.cli.dashboard.shell_commands import Command, api_url, cluster_command, program
from raftsim.cli.printing.rich_console import rich_console
from raftsim.cli.printing.terminal import uses_color
from raftsim.local_cluster.attachment import Attachment
from raftsim.local_cluster.cluster import READY_TIMEOUT_S, LocalCluster
from raftsim.local_cluster.cluster_spec import ClusterSpec
from raftsim.local_cluster.merged_events import MergedEvents
from raftsim.scenario.live.on_product import product_of

_FRAME_S: Final = 0.05


def run_dashboard(attachment: Attachment, events: MergedEvents, signals: DeferredSignals) -> NoReturn:
    """Show the dashboard. Raises KeyboardInterrupt when the user quits, after restoring the terminal."""
    with ClusterFeed(attachment, events) as feed:
        runner = ActionRunner(Actions(attachment.cluster), feed)
        try:
            _show(_Dashboard(attachment.cluster, feed, runner, attachment.ui_url), feed, signals)
        except KeyboardInterrupt:
            if not attachment.cluster.is_tied:  # A server exits if its launcher does before it's ready.
                signals.during(lambda: poll_until(lambda: not runner.is_restarting(), READY_TIMEOUT_S, _FRAME_S))
            raise


def _show(dashboard: _Dashboard, feed: ClusterFeed, signals: DeferredSignals) -> NoReturn:
    console = rich_console()
    drawn: tuple[Frame, Size] | None = None
    with FullScreen() as screen:
        signals.check()  # From here on, the screen receives the signals.
        while True:
            for key in screen.read_keys(_FRAME_S):
                dashboard.press(key)
            feed.check()
            current = dashboard.frame(), screen.size
            if current != drawn or screen.is_blank:
                screen.draw(_lines(console, *current))
                drawn = current


class _Dashboard:
    def __init__(self, cluster: LocalCluster, feed: ClusterFeed, runner: ActionRunner, ui_url: str) -> None:
        self._cluster = cluster
        self._feed = feed
        self._ui_url = ui_url
        self._runner = runner
        self._description = _describe(cluster.plan.spec)
        self._help_commands: tuple[Command, ...] = ()  # empty unless the help is open
        self._cursor = ""

    def press(self, character: str) -> None:
        was_help_open = bool(self._help_commands)
        self._help_commands = ()
        key = next((key for key in Key if key == character), None)
        if was_help_open and key in (None, Key.HELP, Key.QUIT):  # q closes a pager, so it shouldn't stop the cluster
            return
        if key is Key.QUIT:
            raise KeyboardInterrupt
        if key is Key.HELP:
            self._help_commands = _other_commands(self._cluster)
        elif key is not None:
            self._runner.start(key, self._cursor)
        elif character in (UP_ARROW, DOWN_ARROW):
            self._move_cursor(character)
        elif character == ESCAPE:
            self._cursor = ""
        elif character.isprintable() and not character.isspace():
            self._runner.note(f"Unknown key '{character}'. Press ? for help.")

    def _move_cursor(self, arrow: str) -> None:
        """Select the next server in the arrow's direction, wrapping around at the end."""
        names = [server.name for server in self._feed.view.servers]
        if arrow == UP_ARROW:
            names.reverse()
        position = names.index(self._cursor) + 1 if self._cursor else 0
        self._cursor = names[position % len(names)]

    def frame(self) -> Frame:
        # Read the report first. The view is refreshed before a report is published, so it can't be the older one.
        report, succeeded = self._runner.report, self._runner.succeeded
        view = replace(self._feed.view, cursor=self._cursor)
        return Frame(
            view=view,
            events=self._feed.events,
            report=report,
            hint=hint(view, self._cluster.plan.spec, succeeded),
            api_url=api_url(self._cluster, view.entry_point.plan.http_address),
            ui_url=self._ui_url,
            description=self._description,
            help_commands=self._help_commands,
            attached_to="" if self._cluster.is_tied else self._cluster.directory.name,
        )


def _describe(spec: ClusterSpec) -> str:
    if spec.program:
        return product_of(spec.program).name
    features = [name for name, is_on in (("TLS", spec.tls), ("ACLs", spec.acl)) if is_on]
    return ", ".join([f"Raft protocol {spec.raft_protocol}", *features])


def _other_commands(cluster: LocalCluster) -> tuple[Command, ...]:
    """Return commands to try in a second terminal, in an order that works."""
    spec = cluster.plan.spec
    commands: list[Command] = [(f'eval "$({" ".join(cluster_command(cluster, "env"))})"',)]
    if spec.acl:
        commands.append((program(), "acl bootstrap  # then: export NOMAD_TOKEN=<Secret ID>"))
    commands.append((product_of(spec.program).members,) if spec.program else (program(), "operator raft list-peers"))
    return (*commands, cluster_command(cluster, "node pause", "leader"), cluster_command(cluster, "logs", "n1"))


def _lines(console: Console, frame: Frame, size: Size) -> list[Line]:
    canvas = Canvas(size.columns, terminal_symbols(), uses_color())
    return [
        Line(_with_escape_codes(console, text), rows_of([text], canvas)) for text in render(frame, canvas, size.rows)
    ]


def _with_escape_codes(console: Console, text: Text) -> str:
    with console.capture() as capture:
        console.print(text, end="", soft_wrap=True)
    return capture.get()
