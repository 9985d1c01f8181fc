"""Renders a Markdown page of the manual for the terminal."""

import re
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Final

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode

from raftsim.cli.printing.code_blocks import code_lines, output_lines
from raftsim.cli.printing.fitted_table import table_lines
from raftsim.cli.printing.terminal import Style, styled, uses_color
from raftsim.cli.printing.word_wrap import GLUE, visible_width, wrap_line

_QUOTE_MARKER: Final = "> "


def render(markdown: str, topics: Mapping[str, Path], width: int) -> str:
    """Lay out a page in `width` columns. Links to other topics become `raftsim guide` commands."""
    tokens = MarkdownIt("commonmark", {"html": False}).enable("table").parse(markdown)
    lines = _Renderer(markdown, topics).blocks(SyntaxTreeNode(tokens), width)
    return "\n".join(lines).strip() + "\n"


class _Renderer:
    def __init__(self, markdown: str, topics: Mapping[str, Path]) -> None:
        self._source = markdown.split("\n")
        self._topics = topics

    def blocks(self, parent: SyntaxTreeNode, width: int) -> Iterator[str]:
        """Render the children of `parent`, with a blank line wherever the source has one between them."""
        for position, node in enumerate(parent.children):
            if position and node.map and not self._source[node.map[0] - 1].strip("> "):
                yield ""
            yield from self._block(node, width)

    def _block(self, node: SyntaxTreeNode, width: int) -> Iterator[str]:
        match node.type:
            case "paragraph":
                yield from wrap_line(self._inline(node), width)
            case "heading":
                title = wrap_line(styled(self._inline(node), Style.BOLD), width, "")
                yield from title
                yield styled(("=" if node.tag == "h1" else "-") * max(map(visible_width, title)), Style.DIM)
            case "fence":
                yield from (styled(f"{name}:", Style.BOLD) for name in re.findall(r"file=(\S+)", node.info))
                yield from code_lines(node.content.splitlines(), node.info.partition(" ")[0], width)
            case "code_block":
                for line in node.content.splitlines():
                    yield from output_lines(line, width)
            case "table":
                heading, *rows = ([*map(self._inline, row.children)] for row in node.walk() if row.type == "tr")
                yield from table_lines([heading], rows, width, ruled=True)
            case "blockquote":
                for line in self.blocks(node, width - len(_QUOTE_MARKER)):
                    yield styled(_QUOTE_MARKER, Style.WARNING) + line
            case "list_item":
                margin = f"{node.info}{node.markup} "
                for line in self.blocks(node, width - len(margin)):
                    yield line and margin + line
                    margin = " " * len(margin)
            case _:
                yield from self.blocks(node, width)

    def _inline(self, node: SyntaxTreeNode) -> str:
        text = "".join(map(self._inline, node.children))
        match node.type:
            case "text":
                return node.content
            case "softbreak" | "hardbreak":
                return " "
            case "code_inline":
                return _code(node.content)
            case "strong" | "em":
                return styled(text, Style.BOLD)
            case "link" | "image" if node.markup != "autolink":
                return text + self._destination(str(node.attrs["href" if node.type == "link" else "src"]))
            case _:
                return text

    def _destination(self, target: str) -> str:
        """Return how to follow a link from a terminal, or "" if there's no way."""
        if target.startswith(("https://", "http://")):
            return f" ({target})"
        page, separator, heading = target.partition("#")
        topic = Path(page).stem
        command = f"raftsim guide {topic}{separator}{heading}".replace(" ", GLUE)
        return f" ({styled(command, Style.COMMAND)})" if topic in self._topics else ""


def _code(code: str) -> str:
    """Mark inline code with color, or with backticks if there's no color. Either way, it stays on one line."""
    return styled(code.replace(" ", GLUE), Style.COMMAND) if uses_color() else f"`{code}`"
