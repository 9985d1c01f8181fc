"""Adds color and wrapping to the conclusions of `raftsim explain`."""

from raftsim.cli.printing.results import INDENT, command_line
from raftsim.cli.printing.terminal import Style, styled, wrapped
from raftsim.ops.logs.diagnosis.conclusion import Conclusion
from raftsim.ops.logs.diagnosis.text_output import Layout, label
from raftsim.ops.why.findings import Confidence

_QUOTE_MARGIN = INDENT + "  "  # deeper than a quoted line, so that it's clear where the next one starts


class TerminalLayout(Layout):
    def headline(self, conclusion: Conclusion, summary: str) -> str:
        return wrapped(f"{styled(label(conclusion), _style(conclusion))}: {summary}")

    def prose(self, text: str) -> str:
        lines = text.split("\n")
        return "\n".join(wrapped(line, hanging=_QUOTE_MARGIN if line.startswith(INDENT) else None) for line in lines)

    def command(self, command: str, indent: str) -> str:
        return command_line(command, indent)


def _style(conclusion: Conclusion) -> Style:
    if conclusion.is_harmless:
        return Style.GOOD
    return Style.BAD if conclusion.confidence is Confidence.PROVEN else Style.WARNING
