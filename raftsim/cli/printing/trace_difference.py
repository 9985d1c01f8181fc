"""Explains a difference between two events that have the same line."""

from dataclasses import asdict

from raftsim.cli.printing.terminal import show
from raftsim.machine.differences import value_difference
from raftsim.trace.comparison import Difference
from raftsim.trace.sentences import event_line
from raftsim.trace.server_names import Names


def show_hidden_field(difference: Difference, names: Names, right_label: str) -> None:
    """Print the first field that differs, unless the events' lines already show a difference."""
    left, right = difference.left, difference.right
    if left is not None and right is not None and event_line(left, names) == event_line(right, names):
        show(f"The {right_label} event's {value_difference('', asdict(right), asdict(left))}.")
