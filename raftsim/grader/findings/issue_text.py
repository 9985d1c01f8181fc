"""Write a finding as Markdown that can be pasted into a GitHub issue.

Text from the implementation only appears in code spans and code blocks, so it can't add links, images, or mentions.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from raftsim import __version__
from raftsim.grader.findings.investigation import Details, Finding
from raftsim.grader.findings.server_logs import REPEATS, last_distinct_lines, without_loops
from raftsim.grader.findings.stack_traces import from_crash_on
from raftsim.grader.findings.symptoms import Symptom
from raftsim.grader.invariants.rules import DESCRIPTIONS
from raftsim.grader.progress.state_table import committed_configuration, state_lines
from raftsim.grader.results.sweep_subject import UserRaft
from raftsim.trace.sentences import printable

# The characters in each code block. Together they stay below GitHub's limit of 65,536 characters for an issue.
MAX_BLOCK_LENGTH: Final = 5_000
MAX_LOG_LENGTH: Final = 8_000  # The earlier lines are only in the finding's log file.
MAX_SPAN_LENGTH: Final = 500
LISTED_SEEDS: Final = 20
KEY_LOG_LINES: Final = 5
NO_MATCH: Final = "This doesn't match any issue that raftsim knows about."
_BACKTICKS: Final = re.compile(r"`+")


def issue_text(finding: Finding, details: Details, seed_count: int) -> str:
    """Return the text for a finding from a sweep of `seed_count` seeds."""
    paragraphs = [
        *_summary(finding, details, seed_count),
        *_final_state(details),
        *_key_events(details),
        *_key_log_lines(details),
        *_reproduction(details),
        *_faults(details),
        *_crash(details),
        *_stuck_threads(details.observation.ending.stacks),
        *_logs(details),
    ]
    return "\n\n".join(paragraphs) + "\n"


def listed_seeds(seeds: Sequence[int], limit: int) -> str:
    listed = ", ".join(map(str, seeds[:limit]))
    return listed if len(seeds) <= limit else f"{listed}, and {len(seeds) - limit:,} more"


def _summary(finding: Finding, details: Details, seed_count: int) -> list[str]:
    symptom = finding.group.symptom
    seeds = finding.group.seeds
    settings = details.result.changed_settings
    facts = [
        f"**Tested:** {_span(details.result.subject.name)}, in a deterministic simulation with raftsim {__version__}",
        f"**Invariant ({symptom.invariant}):** {DESCRIPTIONS[symptom.invariant]}",
        *([f"**What happened:** {_span(finding.description)}"] if finding.description != finding.headline else []),
        f"**Failing seeds:** {len(seeds):,} of {seed_count:,} ({listed_seeds(seeds, LISTED_SEEDS)})",
        *([f"**Settings:** {_span(settings)}"] if settings else []),
        *_matches(details.result.subject, symptom),
    ]
    title = f'# Invariant "{symptom.invariant}" violated: {_span(finding.headline)}'
    return [title, "\n".join(f"- {fact}" for fact in facts)]


def _matches(subject: UserRaft, symptom: Symptom) -> list[str]:
    if not subject.library:
        return []
    return [
        f"**Looks like a known issue:** [{issue.reference}]({issue.url}) ({issue.title}). The symptoms match, but the "
        "cause could be different."
        for issue in subject.known_issues(symptom.issues)
    ] or [f"**Known issues:** {NO_MATCH}"]


def _final_state(details: Details) -> list[str]:
    state = details.reported.run.ending.state
    if state is None:
        return []
    return ["## Final state", _block(filter(None, [*state_lines(state), committed_configuration(state)]))]


def _key_events(details: Details) -> list[str]:
    lines = [f"{event.time_s:9.3f}s  {event.text}" for event in details.reported.run.key_events]
    return ["## Key events", _block_of_last(lines, MAX_BLOCK_LENGTH)] if lines else []


def _key_log_lines(details: Details) -> list[str]:
    """Show the library's own account, from the server that violated an invariant or that blocks the cluster."""
    observation = details.observation
    blockage = observation.ending.blockage
    server = (blockage.peer or blockage.server) if blockage else details.violation.node
    lines = last_distinct_lines((line for line in observation.logs if line.server == server), KEY_LOG_LINES)
    return [f"## Last log messages of {server}", _block(map(str, lines))] if lines else []


def _reproduction(details: Details) -> list[str]:
    result = details.result
    return [
        "## Reproduce it",
        _block([result.subject.replay(result.seed)], "sh"),
        f"The command reruns and shrinks this seed. It also writes the web report, {_span(details.page.name)}.",
    ]


def _faults(details: Details) -> list[str]:
    run = details.reported.run
    if not run.steps:
        return ["## Faults", "This happens even without any faults."]
    steps = [*run.steps, ((run.ending.violation or details.violation).time, "invariant violated")]
    introduction = "All faults of this run are listed, so some may be irrelevant."
    if details.is_shrunk:
        kept = len(details.result.plan.faults)
        introduction = f"This is the shortest run found. It has {kept} of the seed's {details.drawn_faults} faults."
    if details.is_cut_short:
        introduction += " The search stopped at its limit, so some of them may still be irrelevant."
        introduction += " To search longer, replay with a higher `-shrink-effort`."
    elif details.is_shrunk and details.result.plan.faults:
        introduction += " The search tried removing each one, and didn't see the same symptom."
        introduction += " Those runs may have failed in other ways, and a fault may only matter for its timing."
    schedule = _block_of_last([f"{time:9.3f}s  {step}" for time, step in steps], 2 * MAX_BLOCK_LENGTH)
    return ["## Faults", f"{introduction} Times are in seconds of virtual time.", schedule]


def _crash(details: Details) -> list[str]:
    run = details.reported.run
    if run.ending.tracebacks:
        return ["## Crash", _block_of_first(from_crash_on(run.ending.tracebacks[-1]), MAX_BLOCK_LENGTH)]
    places = [f"- {_span(clue.place)}, where {_span(clue.action)}" for clue in run.clues if clue.place]
    return ["## Related code", "\n".join(places)] if places else []


def _stuck_threads(stacks: Mapping[str, str]) -> list[str]:
    lines = [line for server, text in stacks.items() for line in (f"On {server}:", *text.splitlines(), "")]
    return ["## Stuck threads", _block_of_first(lines[:-1], 2 * MAX_BLOCK_LENGTH)] if lines else []


def _logs(details: Details) -> list[str]:
    observation = details.observation
    if not observation.logs:
        return []
    paragraphs = ["## Logs"]
    lines = [*observation.logs]
    note = f"The command above writes the full log to {_span(details.log.name)}."
    if observation.repeating:
        repeating = [f"{line.server}  {line.text}" for line in observation.repeating]
        paragraphs += ["These messages kept repeating until the end:", _block_of_first(repeating, MAX_BLOCK_LENGTH)]
        lines = without_loops(lines, observation.repeating)
        note = f"Each of them appears only {REPEATS} times in a row below. {note}"
    block = _block_of_last([*map(str, lines)], MAX_LOG_LENGTH)
    return [*paragraphs, note, *_collapsed("Logs of all servers, in order", block)]


def _collapsed(summary: str, block: str) -> list[str]:
    return [f"<details><summary>{summary}</summary>", block, "</details>"]


def _span(text: str) -> str:
    text = printable(text[:MAX_SPAN_LENGTH])
    fence = _fence(text, 1)
    padding = " " if "`" in text else ""
    return f"{fence}{padding}{text}{padding}{fence}"


def _block(lines: Iterable[str], language: str = "text") -> str:
    text = "\n".join(printable(line.expandtabs(4)) for line in lines)
    fence = _fence(text, 3)
    return f"{fence}{language}\n{text}\n{fence}"


def _block_of_first(lines: Sequence[str], length: int) -> str:
    count = _fitting_count(lines, length)
    return _block(lines if count == len(lines) else [*lines[:count], f"({len(lines) - count:,} more lines)"])


def _block_of_last(lines: Sequence[str], length: int) -> str:
    omitted = len(lines) - _fitting_count(lines[::-1], length)
    return _block([f"({omitted:,} earlier lines)", *lines[omitted:]] if omitted else lines)


def _fitting_count(lines: Sequence[str], length: int) -> int:
    """Return how many of the first lines fit into `length` characters."""
    for count, line in enumerate(lines):
        length -= len(line.expandtabs(4)) + 1
        if length < 0:
            return count
    return len(lines)


def _fence(text: str, min_length: int) -> str:
    """Return a run of backticks that `text` can't close."""
    return "`" * max([min_length, *(len(run) + 1 for run in _BACKTICKS.findall(text))])
