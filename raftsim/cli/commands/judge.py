"""`raftsim judge`: checks the rules of Raft in a trace, and whether client requests are linearizable."""

from __future__ import annotations

import json

import click

from raftsim.base.errors import BAD_INPUT
from raftsim.cli.arguments.go_style_options import command, option
from raftsim.grader.judge_file import Rules, judge_file
from raftsim.report.linearizability_section import plain_verdict
from raftsim.trace.sentences import printable

PASS = 0
VIOLATED = 1
UNCHECKED = 3
EXIT_CODES = {"ok": PASS, "nobody": PASS, "violated": VIOLATED, "unknown": UNCHECKED}


@command(
    "judge",
    ("See whether a read was stale, or a write lost", "raftsim judge crash.jsonl.gz"),
    ("The same for a history of Jepsen", "raftsim judge history.edn"),
    usage_code=BAD_INPUT,
)
@click.argument("file")
@option("json", dest="as_json", help="Output the result as JSON.")
def judge(*, file: str, as_json: bool) -> int:
    """Check the rules of Raft in a trace, and whether its client history is linearizable.

    The trace may be of any Raft, if it has raftsim's format: 'raftsim guide trace-events' describes it.

    A history is linearizable if the responses are correct for some order in which every request took effect between its
    call and its response, as on a single server. If there is no such order, the command prints a few requests that show
    it; the last one is impossible. It checks reads and writes of single variables, with check-and-set and sessions, but
    not stale reads and lists.

    A trace of real servers may begin in the middle of their life. The check of the history then allows for any earlier
    write. Of the rules, it checks those that need no past.

    FILE may also be a history of registers as Jepsen writes it, in EDN, or as 'raftsim export porcupine' does.

    The exit code is 0 when the history is linearizable and no rule is broken, 1 when it is not or one is, 2 for an
    incomplete or damaged file, 3 when the history is too complex to decide or a rule was not checked to the end.
    """
    clients, rules = judge_file(file)
    judgement = plain_verdict(clients)
    if as_json:
        print(json.dumps(judgement | ({} if rules is None else {"rules": rules})))
    else:
        print(judgement["says"])
        for operation in judgement["operations"]:
            print(f"{operation['called_s']:9.3f}s  {printable(operation['says'])}")
        if rules is not None:
            print(_in_words(rules))
    code = EXIT_CODES[judgement["verdict"]]
    if rules and rules["broken"]:
        return VIOLATED
    return code or (UNCHECKED if rules and rules["unchecked"] else PASS)


def _in_words(rules: Rules) -> str:
    broken = rules["broken"]
    if broken:
        return f"Broken at {broken['time']:.3f} s: {broken['rule']}. {printable(broken['says'])}."
    sentence = f"{len(rules['held'])} rules of Raft held, {len(rules['untested'])} had nothing to check."
    if not rules["unchecked"]:
        return sentence
    others = ", ".join(rules["unchecked_rules"])
    return f"{sentence} The others were not checked {printable(rules['unchecked'])}.\nThese are: {others}."
