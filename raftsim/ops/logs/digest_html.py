"""Render the digest as a section of the HTML report."""

from collections.abc import Sequence

from raftsim.ops.logs.digest import Digest, Group
from raftsim.ops.logs.digest_output import caption, overflow_note, sections, size
from raftsim.ops.logs.digest_ranking import select
from raftsim.ops.logs.excerpts import line_excerpt
from raftsim.report.html import Html, tag


def digest_section(digest: Digest) -> Html | None:
    """Render every group, or return None if there are none. The less important groups are collapsed."""
    if not digest.groups:
        return None
    selection = select(digest)
    parts = [tag("h2", "Digest")]
    for heading, groups in sections(selection, follows_evidence=False):
        parts += [tag("h3", heading), _group_list(groups)]
    if selection.hidden:
        parts.append(tag("details", tag("summary", size(selection.hidden)), _group_list(selection.hidden, mixed=True)))
    if digest.overflow:
        parts.append(tag("p", overflow_note(digest), class_="aside"))
    return tag("section", *parts, id="digest")


def _group_list(groups: Sequence[Group], *, mixed: bool = False) -> Html:
    """List groups. In a `mixed` list, no heading says who wrote the lines, so each item does."""
    items = []
    for group in groups:
        example = group.example
        origin = ", logged by another program" if mixed and example.is_foreign else ""
        location = tag("small", f"{example.file}:{example.number}{origin}")
        items.append(tag("li", caption(group), tag("pre", line_excerpt(example)), location))
    return tag("ol", *items, class_="digest")
