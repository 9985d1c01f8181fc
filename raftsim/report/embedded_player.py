"""Embed the web UI in a report, along with the traces of the report's runs."""

import json
from base64 import b64encode
from collections.abc import Mapping, Sequence
from dataclasses import asdict
from importlib.resources import files
from typing import Final

from raftsim.report.html import Html, join, tag
from raftsim.report.linearizability_section import plain_verdict
from raftsim.report.plan_section import PlanRun
from raftsim.report.report_model import Recording, Run
from raftsim.web.bundle import bundle

LONG: Final = "This run is long, so it includes only the messages near elections, faults, and membership changes."
TOO_LONG: Final = "This run is too long to embed. Save it with -trace=FILE, then view it with 'raftsim ui'."


def link(number: int, recording: Recording | None) -> Html:
    """Return a link that plays a run. It stays hidden until the script reveals it."""
    if recording is None:
        return tag("p", TOO_LONG, class_="aside")
    anchor = tag("a", "Play this run event by event", href=f"#play={number}")
    return tag("p", anchor, None if recording.whole else tag("small", LONG), class_="play", hidden="")


def player(runs: Mapping[int, Run], plan: Sequence[PlanRun] = ()) -> tuple[Html, list[str], list[str]]:
    """Return the elements to append to the body, along with the source of their styles and scripts.

    Every run must have a recording.
    """
    page = bundle()
    play = (files("raftsim.report") / "play.js").read_text(encoding="utf-8")
    parts = (tag("style", Html(page.style)), Html(page.markup), tag("script", Html(page.script), type="module"))
    traces = (
        tag(
            "script",
            b64encode(run.recording.packed).decode(),
            type="application/gzip",
            id=f"trace-{number}",
            data_seen=json.dumps(plain_verdict(run.clients)),
            data_outages=json.dumps(run.figures.plain()["outages"]),
            data_lecture=run.recording.lecture or None,
            data_plan=json.dumps([asdict(run) for run in plan]) if plan else None,
        )
        for number, run in runs.items()
        if run.recording is not None
    )
    elements = join(tag("template", *parts, id="page"), *traces, tag("script", Html(play), type="module"))
    return elements, [page.style], [page.script, play]
