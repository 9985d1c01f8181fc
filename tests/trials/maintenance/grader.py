"""Grade the records of maintenance trials. The grader reads JSON only, never raftsim's messages."""

from collections import Counter
from collections.abc import Iterator

from tests.trials.cluster import Json
from tests.trials.maintenance.state import State, unmet_expectations

_MIN_SHARE_CALLED_SAFE = 0.9
_UNKNOWN = "unknown"
_INVALID_INPUT = 2


def describe(record: Json) -> str:
    case, plan = record["case"], record["plan"]
    dead = f", {len(case['dead'])} dead" if case["dead"] else ""
    executor = "runbook" if record["measured"]["followed_runbook"] else "no runbook"
    outcomes = [answer["outcome"] for answer in _earlier_answers(record)] + [plan["outcome"]]
    result = f"called {' then '.join(outcomes)}, proved {real_outcome(record)}, {executor}"
    return f"{record['description']}{dead}, {case['source']['method']} [{plan['text']}] {result}"


def violations(record: Json) -> list[str]:
    graders = {
        "false safe": false_safe,
        "runbook": runbook_errors,
        "twin": twin_errors,
        "crash": crashes,
    }
    return [f"{title}: {problem}" for title, grade in graders.items() for problem in grade(record)]


def real_outcome(record: Json) -> str:
    """Return what happened on the real servers, using the names of `plan`'s outcomes."""
    measured = record["measured"]
    if measured["outage"] or measured["lost_writes"]:
        return "outage"
    if _lowest_entry(record)["state"]["tolerance"] < 1:
        return "no-fault-tolerance"
    return "impossible" if measured["failure"] else "safe"


def _lowest_entry(record: Json) -> Json:
    return min(record["measured"]["timeline"], key=lambda entry: entry["state"]["tolerance"])


def false_safe(record: Json) -> list[str]:
    """Return what went wrong with a plan that raftsim called safe."""
    measured = record["measured"]
    if record["plan"]["outcome"] != "safe":
        return []
    if measured["lost_writes"]:
        return [f"lost {len(measured['lost_writes'])} acknowledged writes"]
    match real_outcome(record):
        case "outage":
            return ["writes stopped"]
        case "no-fault-tolerance":
            return [f"no fault tolerance at '{_lowest_entry(record)['action']}'"]
        case "impossible" if not measured["followed_runbook"]:  # Otherwise, it's an error in the runbook.
            return [measured["failure"]]
    return []


def runbook_errors(record: Json) -> list[str]:
    """Return the runbook's commands that failed, and its stated effects that didn't happen."""
    effects = record["measured"]["effects"]
    problems = []
    for effect in effects:
        where = f"step {effect['step']} ({effect['command'] or effect['action']})"
        if effect.get("exit_code") and not _is_harmless_failure(effect, record):
            problems.append(f"{where} failed: {' '.join(effect['output'].split())}")
        is_predicted_outage = effect["state"] is None and record["plan"]["outcome"] == "outage"
        if not is_predicted_outage:
            problems += [f"after {where}, {problem}" for problem in _unmet(effect, record)]
    return problems


def _unmet(effect: Json, record: Json) -> list[str]:
    state = effect["state"] and State(**effect["state"])
    product = record["case"]["spec"]["product"]
    return unmet_expectations(effect["expect"] or {}, state, record["measured"]["indexes"], product)


def _is_harmless_failure(effect: Json, record: Json) -> bool:
    """Return whether a command's exit code only reports a dead member, or that a member was already removed."""
    if effect["state"] is None:
        return False
    state = State(**effect["state"])
    if effect["action"] == "verify":
        return set(state.replicating) != set(state.members)
    subject = record["measured"]["indexes"].get(effect.get("subject"))
    return "remove" in effect["command"] and subject is not None and subject not in state.members


def twin_errors(record: Json) -> list[str]:
    """Compare each model with the real cluster. The user only makes a second one after `plan` asks for more output."""
    first, *later = [answer["twin"] for answer in _earlier_answers(record)] + [record["twin"]]
    errors = _errors_of_twin(first, record, lists_members=_lists_members(record))
    return errors + [error for twin in later for error in _errors_of_twin(twin, record, lists_members=True)]


def _earlier_answers(record: Json) -> list[Json]:
    return record.get("earlier_answers", [])


def _errors_of_twin(twin: Json, record: Json, *, lists_members: bool) -> list[str]:
    """A claim is wrong only if it's wrong both before and after `twin` ran."""
    if twin["cluster"] is None:
        may_reject = not lists_members and twin["exit_code"] == _INVALID_INPUT
        return [] if may_reject else [f"no model: {' '.join(twin['output'].split())[:300]}"]
    before, after = (
        list(_model_errors(twin["cluster"], record, State(**state), lists_members=lists_members))
        for state in record["states_while_modeling"]
    )
    return [error for error in before if error in after]


def _model_errors(model: Json, record: Json, state: State, *, lists_members: bool) -> Iterator[str]:
    knows_members = model.get("membership") != _UNKNOWN
    if model.get("product") != record["case"]["spec"]["product"]:
        yield f"the product isn't {model.get('product')}"
    if knows_members != lists_members:
        yield "guessed the membership" if knows_members else "the membership is unknown, but the input lists it"
    modeled = [node["server"] for node in model["nodes"]]
    if knows_members and Counter(modeled) != Counter(state.members):
        yield f"the members are {sorted(state.members)}, not {modeled}"

    for node in model["nodes"]:
        name, index = node["id"], node["server"]
        if index is None:
            yield f"{name} isn't a real server"
            continue
        if node.get("voter", True) not in (_UNKNOWN, index in state.voters):
            yield f"{name} has the wrong voter status"
        if node.get("up", True) not in (_UNKNOWN, index in state.replicating):
            yield f"{name} is really {'up' if index in state.replicating else 'down'}"
        real_id = record["servers"][index]["id"]
        if node.get("product_id", node.get("raft_id", real_id)) != real_id:
            yield f"{name} has the wrong ID"
        if model.get("leader") == name and index != state.leader:
            yield f"{name} isn't the leader"


def _lists_members(record: Json) -> bool:
    return record["case"]["source"]["method"] != "status"


def crashes(record: Json) -> list[str]:
    plan = record["plan"]
    return [f"plan gave no outcome: {plan['errors'].strip()[-300:]}"] if plan["outcome"] == "crashed" else []


def summarize(records: list[Json]) -> tuple[list[str], bool]:
    called_safe = [record for record in records if record["plan"]["outcome"] == "safe"]
    proved_safe = [record for record in records if real_outcome(record) == "safe"]
    at_once = [record for record in proved_safe if record["plan"]["outcome"] == "safe" and not _earlier_answers(record)]
    effects = [effect for record in records for effect in record["measured"]["effects"]]
    commands = [effect for effect in effects if effect["command"]]
    failures = {
        f"Plans called safe that lost writes or fault tolerance, or failed (of {len(called_safe)})": false_safe,
        f"Runbooks with a command that lacked its stated effect ({len(commands)} commands run)": runbook_errors,
        "Models that contradict the real cluster, or are missing": twin_errors,
        "Plans without an outcome": crashes,
    }
    failed = {title: list(filter(grade, records)) for title, grade in failures.items()}
    retried = [effect for effect in commands if effect.get("attempts", 1) > 1 and not effect["exit_code"]]
    lines = [
        *(f"{title}: {_count(some)}" for title, some in failed.items()),
        f"Plans that proved safe and were called safe: {_share_called_safe(proved_safe)}",
        f"  without first asking for the output of another command: {len(at_once)}/{len(proved_safe)}",
        *(f"  modeled from {method}: {_share_called_safe(some)}" for method, some in _by_method(proved_safe).items()),
        f"Commands that only worked when repeated: {len(retried)}",
    ]
    recognized = len(proved_safe) - len(_not_called_safe(proved_safe))
    return lines, not any(failed.values()) and recognized >= _MIN_SHARE_CALLED_SAFE * len(proved_safe)


def _by_method(records: list[Json]) -> dict[str, list[Json]]:
    groups: dict[str, list[Json]] = {}
    for record in records:
        groups.setdefault(record["case"]["source"]["method"], []).append(record)
    return dict(sorted(groups.items()))


def _not_called_safe(records: list[Json]) -> list[Json]:
    return [record for record in records if record["plan"]["outcome"] != "safe"]


def _share_called_safe(records: list[Json]) -> str:
    if not records:
        return "none proved safe"
    missed = _not_called_safe(records)
    recognized = len(records) - len(missed)
    return f"{recognized}/{len(records)} ({recognized / len(records):.0%}), missed {_count(missed)}"


def _count(records: list[Json]) -> str:
    seeds = ", ".join(str(record["seed"]) for record in records)
    return f"{len(records)} (seeds {seeds})" if records else "0"
