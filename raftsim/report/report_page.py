"""The HTML page for one or more runs, in a single file. Its script is only needed to play a run."""

from __future__ import annotations

import gzip
import json
from base64 import b64encode
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict
from importlib.resources import files
from io import BytesIO
from typing import Any, Final
from urllib.parse import quote

from raftsim.report import sections as parts
from raftsim.report.html import Html, clock, count, frame, join, kind, sign, tag
from raftsim.report.messages import messages
from raftsim.report.report_model import Facts, Recording, Run, Told
from raftsim.report.sections import PlanRun, plain_verdict, plan_section
from raftsim.report.story import more, steps_told, story, strip, summary
from raftsim.trace.highlights import excerpt
from raftsim.web.bundle import bundle

MANY: Final = 20  # with more runs, the messages of passed ones are not drawn
MEANS: Final = {
    "invalid": "This run proves nothing: a step could not be taken.",
    "unknown": "Whether this run is right could not be decided.",
    "vacuous": "This run proves nothing: a fault took no effect.",
    "stopped": "This run proves nothing: it was stopped before its end.",
    "unreachable": "There was no cluster to run this on.",
}


def page(runs: Sequence[Run], plan: Sequence[PlanRun] = ()) -> str:
    """`runs` must not be empty. `plan`: the same runs as parts of a planned maintenance."""
    alone = len(runs) == 1 and not plan
    worst = next((run.facts for run in runs if run.facts.verdict != "pass"), runs[0].facts)
    articles, played = [], {}
    for number, run in enumerate(runs, 1):
        drawn = len(runs) <= MANY or run.facts.verdict != "pass"
        if drawn and run.recording is not None:
            played[number] = run
        articles.append(_run(run, number, alone=alone, drawn=drawn))
    title = plan[0].verdict if plan else f"{worst.word} {worst.name}" if alone else _summary(runs)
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
        parts.table("All runs", ("Scenario", "Verdict", "Why"), rows, fold=False),
        id="all",
    )


def _run(run: Run, number: int, *, alone: bool, drawn: bool) -> Html:
    """Headings are one level lower below an index of runs. `drawn`: show the messages, and allow playing the run."""
    id, (head, part) = f"run-{number}", ("h1", "h2") if alone else ("h2", "h3")
    links = [] if alone else [tag("li", tag("a", "All runs", href="#all"))]
    sections = []
    for title, content in _parts(run, drawn=drawn):
        anchor = f"{id}-{title.lower().replace(' ', '-')}"
        links.append(tag("li", tag("a", title, href=f"#{anchor}")))
        sections.append(tag("section", tag(part, title, id=anchor), *content))
    nav = tag("nav", tag("ul", *links), aria_label=f"{run.facts.name}, {id.replace('-', ' ')}")  # names can repeat
    play = link(number, run.recording) if drawn and run.trace is not None else None
    return tag("article", _verdict(run, head), *_story(run), play, nav, *sections, id=id)


def _parts(run: Run, *, drawn: bool) -> Iterator[tuple[str, Iterable[Html | None]]]:
    """The titles and contents of the sections, from the scenario to the counters."""
    facts, clients, trace = run.facts, run.clients, run.trace
    yield "Scenario", _scenario(facts)
    if trace is not None:
        yield "Faults", (parts.faults(trace),)
        yield "Elections", (parts.elections(trace),)
        yield "Invariants", (parts.invariants(trace),)
    if trace is not None or clients is not None:
        yield "What clients saw", (parts.seen(clients), None if clients is None else parts.felt(clients))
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
    """The result, and what broke for how long."""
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
    """The story in a few sentences, and a picture of the whole run."""
    sentences, left_out = steps_told(run.facts) if run.trace is None else story(run.trace)
    rest = tag("li", more(left_out), class_="aside") if left_out else None
    if sentences:
        yield tag("ol", *map(_sentence, sentences), rest, class_="told story")
    if run.trace is not None:
        yield parts.scroll(strip(run.facts, run.trace), "The whole run")
        kinds = (
            ("append", "leads"),
            ("vote", "asks for votes"),
            ("fault", "a fault"),
            ("step", "steps of the scenario"),
        )
        yield parts.legend(kinds)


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


# Embeds the page of `raftsim ui` into a report, with the traces of its runs.

LONG: Final = "It is a long run: away from elections, faults and changes its messages are left out."
TOO_LONG: Final = "This run is too long to be played here. With -trace=FILE it is kept, and raftsim ui plays it."


def link(number: int, recording: Recording | None) -> Html:
    """A link that plays a run. The script makes it visible."""
    if recording is None:
        return tag("p", TOO_LONG, class_="aside")
    words = tag("a", "Play this run, event by event", href=f"#play={number}")
    return tag("p", words, None if recording.whole else tag("small", LONG), class_="play", hidden="")


def player(runs: Mapping[int, Run], plan: Sequence[PlanRun] = ()) -> tuple[Html, list[str], list[str]]:
    """The elements for the end of the body, and the texts of all styles and scripts in them. Each run must have a
    recording.
    """
    page, play = bundle(), (files("raftsim.report") / "play.js").read_text(encoding="utf-8")
    parts = (tag("style", Html(page.style)), Html(page.markup), tag("script", Html(page.script), type="module"))
    traces = (
        tag(
            "script",
            b64encode(run.recording.packed).decode(),
            type="application/gzip",
            id=f"trace-{number}",
            data_seen=json.dumps(plain_verdict(run.clients)),
            data_lecture=run.recording.lecture or None,
            data_plan=json.dumps([asdict(run) for run in plan]) if plan else None,
        )
        for number, run in runs.items()
        if run.recording is not None
    )
    whole = join(tag("template", *parts, id="page"), *traces, tag("script", Html(play), type="module"))
    return whole, [page.style], [page.script, play]


# Compresses a trace so that a page can contain it.

MOST_BYTES: Final = 1_000_000  # keeps the page below 2 MB


def recording(path: str) -> Recording | None:
    """The whole trace `path`, or an excerpt. None if the excerpt is too large as well. Raises BadTrace and OSError."""
    with gzip.open(path) if path.endswith(".gz") else open(path, "rb") as file:
        whole = _packed(file)
    if whole is not None:
        return Recording(whole, whole=True)
    part = _packed(f"{line}\n".encode(errors="backslashreplace") for line in excerpt(path))
    return None if part is None else Recording(part, whole=False)


def _packed(lines: Iterable[bytes]) -> bytes | None:
    """None if the result is too large."""
    packed = BytesIO()
    with gzip.GzipFile("", "wb", 9, packed, mtime=0) as file:
        for line in lines:
            file.write(line)
            if packed.tell() > MOST_BYTES:
                break
    return packed.getvalue() if packed.tell() <= MOST_BYTES else None


# The HTML page of a sweep: its distinct failures, and the rare events that never occurred.

VERDICTS: Final = {"failed": ("violated", "FAIL"), "vacuous": ("vacuous", "VACUOUS")}  # as for a run, and their text


def index(sweep: Mapping[str, Any], reports: Mapping[int, str]) -> str:
    """`found` is the output of `raftsim sweep -json`. `reports` has the files of reports, by seed."""
    failures = sweep["failures"]  # the worst first
    whole = ("stopped", "STOPPED") if _rest(sweep) else ("pass", "PASS")
    verdict, word = VERDICTS[failures[0]["verdict"]] if failures else whole
    head = tag(
        "header",
        tag(
            "h1",
            tag("span", sign(verdict), class_="sign", aria_hidden="true"),
            tag("span", word, class_="word"),
            f" {sweep['subject']}",
        ),
        tag("p", _counts(sweep)),
        class_=f"verdict {kind(verdict)}",
    )
    rows = [_failure(failure, reports.get(failure["first_seed"])) for failure in failures]
    what = tag("section", tag("h2", "What did not pass"), tag("ol", *rows, class_="failures")) if rows else None
    return frame(f"{word} {sweep['subject']}", verdict, tag("main", head, what, _seen(sweep)))


def _counts(sweep: Mapping[str, Any]) -> str:
    rest = _rest(sweep)
    counts = [
        f"{sweep['passed']:,} of {count(sweep['done'], 'seed')} passed",
        f"{sweep['failed']:,} failed",
        f"{sweep['vacuous']:,} prove nothing",
    ]
    if sweep.get("blocked"):
        counts.append(f"{sweep['blocked']:,} unavoidably blocked")
    if rest:
        counts.append(f"{rest:,} not done")
    return ", ".join(counts) + "."


def _rest(sweep: Mapping[str, Any]) -> int:
    """The number of seeds that were not run."""
    first, last = sweep["seeds"]
    return int(last - first + 1 - sweep["done"])


def _failure(failure: Mapping[str, Any], report: str | None) -> Html:
    verdict, word = VERDICTS[failure["verdict"]]
    seed = failure["first_seed"]
    return tag(
        "li",
        tag("h3", tag("span", f"{sign(verdict)} {word}", class_=kind(verdict)), f" {failure['judge']}"),
        tag("p", failure["text"], class_="reason"),
        tag("p", f"{count(failure['count'], 'seed')}, the smallest is {seed}:", class_="aside"),
        tag("code", failure["replay"], class_="replay"),
        None if report is None else tag("p", tag("a", f"What happened with seed {seed}", href=quote(report))),
    )


def _seen(sweep: Mapping[str, Any]) -> Html:
    seen = ((fact, f"{of['seeds']:,}", str(of["first_seed"])) for fact, of in sweep["seen"].items())
    never = [tag("li", fact) for fact in sweep["never_seen"]]
    return tag(
        "section",
        tag("h2", "What came about"),
        parts.table("Rare things, and in how many seeds", ("Seen", "Seeds", "The smallest"), seen, fold=False),
        tag("h3", "Never seen, so not tested") if never else None,
        tag("ul", *never) if never else None,
    )
