"""Render the single-file HTML report for one or more runs. JavaScript is needed only to play a run."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from raftsim.report import linearizability_section, widgets
from raftsim.report import sections as parts
from raftsim.report.embedded_player import link, player
from raftsim.report.formatting import clock, count
from raftsim.report.html import Html, tag
from raftsim.report.html_document import frame, kind, sign
from raftsim.report.message_diagram import messages
from raftsim.report.plan_section import PlanRun, plan_section
from raftsim.report.report_model import Facts, Run, Told
from raftsim.report.run_diagram import strip
from raftsim.report.story import more, steps_told, story, summary

MANY: Final = 20  # with more runs than this, passing runs don't get message diagrams
MEANS: Final = {
    "invalid": "This run proves nothing: a step could not be taken.",
    "unknown": "Whether this run is right could not be decided.",
    "vacuous": "This run proves nothing: a fault took no effect.",
    "stopped": "This run proves nothing: it was stopped before its end.",
    "unreachable": "There was no cluster to run this on.",
}


def page(runs: Sequence[Run], plan: Sequence[PlanRun] = ()) -> str:
    """Render the report. `runs` must not be empty. For a maintenance plan, `plan` describes the same runs."""
    alone = len(runs) == 1 and not plan
    worst = next((run.facts for run in runs if run.facts.verdict != "pass"), runs[0].facts)
    articles = []
    played = {}
    for number, run in enumerate(runs, 1):
        drawn = len(runs) <= MANY or run.facts.verdict != "pass"
        if drawn and run.recording is not None:
            played[number] = run
        articles.append(_run(run, number, alone=alone, drawn=drawn))
    if plan:
        title = plan[0].verdict
    elif alone:
        title = f"{worst.word} {worst.name}"
    else:
        title = _summary(runs)
    foot = tag("footer", tag("p", f"Made by raftsim {worst.version}. This file needs no network."))
    body = (tag("main", None if alone else _index(runs, plan), *articles), foot)
    if not played:
        return frame(title, worst.verdict, *body)
    template, styles, scripts = player(played, plan)
    return frame(title, worst.verdict, *body, template, styles=styles, scripts=scripts)


def _summary(runs: Sequence[Run]) -> str:
    words = Counter(run.facts.word for run in runs)
    return f"{count(len(runs), 'scenario')}: {', '.join(f'{number} {word}' for word, number in words.items())}"


def _index(runs: Sequence[Run], plan: Sequence[PlanRun]) -> Html:
    rows = (
        (
            tag("a", run.facts.name, href=f"#run-{number}"),
            tag("b", f"{sign(run.facts.verdict)}\N{NO-BREAK SPACE}{run.facts.word}", class_=kind(run.facts.verdict)),
            run.facts.reason or run.facts.about.partition(". ")[0],
        )
        for number, run in enumerate(runs, 1)
    )
    return tag(
        "header",
        plan_section(plan[0]) if plan else tag("h1", _summary(runs)),
        widgets.table("All runs", ("Scenario", "Verdict", "Why"), rows, fold=False),
        id="all",
    )


def _run(run: Run, number: int, *, alone: bool, drawn: bool) -> Html:
    """Render one run.

    Unless it's the only run, its headings are one level lower, below the index. `drawn` enables the message diagrams
    and the link to the player.
    """
    id = f"run-{number}"
    head, part = ("h1", "h2") if alone else ("h2", "h3")
    links = [] if alone else [tag("li", tag("a", "All runs", href="#all"))]
    sections = []
    for title, content in _parts(run, drawn=drawn):
        anchor = f"{id}-{title.lower().replace(' ', '-')}"
        links.append(tag("li", tag("a", title, href=f"#{anchor}")))
        sections.append(tag("section", tag(part, title, id=anchor), *content))
    # Scenario names aren't always unique.
    nav = tag("nav", tag("ul", *links), aria_label=f"{run.facts.name}, {id.replace('-', ' ')}")
    play = link(number, run.recording) if drawn and run.trace is not None else None
    return tag("article", _verdict(run, head), *_story(run), play, nav, *sections, id=id)


def _parts(run: Run, *, drawn: bool) -> Iterator[tuple[str, Iterable[Html | None]]]:
    """Yield the title and content of each section, from the scenario to the statistics."""
    facts = run.facts
    clients = run.clients
    trace = run.trace
    yield "Scenario", _scenario(facts)
    if trace is not None:
        yield "Faults", (parts.faults(trace),)
        yield "Elections", (parts.elections(trace),)
        yield "Invariants", (parts.invariants(trace),)
    if trace is not None or clients is not None:
        yield (
            "What clients saw",
            (linearizability_section.seen(clients), None if clients is None else parts.felt(clients)),
        )
    if trace is not None:
        yield "Configurations", (parts.configurations(trace),)
        yield "Messages", messages(trace, drawn=drawn)
    else:
        yield (
            "Events",
            (tag("p", "On real processes nobody sees every event. A run in virtual time has more to tell."),),
        )
    yield "Figures", (None if trace is None else parts.figures(trace, clients), *_repeat(facts))


def _verdict(run: Run, head: str) -> Html:
    """Render the verdict and a summary of the downtime."""
    facts = run.facts
    mark = tag("span", sign(facts.verdict), class_="sign", aria_hidden="true")
    broke = summary(run.trace, run.clients.standstill if run.clients else None)
    return tag(
        "header",
        tag(head, mark, tag("span", facts.word, class_="word"), " ", facts.name),
        tag("p", _reason(facts), class_="reason") if facts.reason else None,
        tag("p", MEANS[facts.verdict]) if facts.verdict in MEANS else None,
        tag("p", broke, class_="broke") if broke else None,
        class_=f"verdict {kind(facts.verdict)}",
    )


def _story(run: Run) -> Iterator[Html]:
    """Render the event summary and a timeline of the entire run."""
    sentences, left_out = steps_told(run.facts) if run.trace is None else story(run.trace)
    rest = tag("li", more(left_out), class_="aside") if left_out else None
    if sentences:
        yield tag("ol", *map(_sentence, sentences), rest, class_="told story")
    if run.trace is not None:
        yield widgets.scroll(strip(run.facts, run.trace), "The whole run")
        kinds = (
            ("append", "leads"),
            ("vote", "asks for votes"),
            ("fault", "a fault"),
            ("step", "steps of the scenario"),
        )
        yield widgets.legend(kinds)


def _sentence(line: Told) -> Html:
    text = tag("b", line.text, class_="bad") if line.wrong else line.text
    return tag("li", tag("span", clock(line.time_s), class_="when"), " ", text)


def _repeat(facts: Facts) -> Iterator[Html]:
    named = (
        ("Exit code", str(facts.exit_code)),
        ("Seed", str(facts.seed)),
        ("Planted bug", facts.mutant),
        ("World", "real processes" if facts.live else "virtual time"),
        ("Version", facts.version),
    )
    yield tag("p", facts.summary)
    yield tag("dl", *(tag("div", tag("dt", name), tag("dd", value)) for name, value in named if value), class_="named")
    yield tag("p", "The same again: ", tag("code", facts.replay, class_="replay"))


def _reason(facts: Facts) -> str:
    return f"{facts.file}:{facts.line}: {facts.reason}" if facts.line else facts.reason


def _scenario(facts: Facts) -> Iterator[Html]:
    if facts.about:
        yield tag("p", facts.about)
    if facts.paper:
        yield tag("p", "See: ", facts.paper, class_="aside")
    yield tag("details", tag("summary", f"The scenario, {facts.file}"), tag("pre", tag("code", facts.scenario)))
    if facts.steps:
        yield parts.schedule(facts)
