"""Drop the events that are a normal part of creating a cluster, but would look like faults."""

from collections.abc import Iterator, Sequence

from raftsim.ops.logs.events import Event


def without_setup(events: Sequence[Event]) -> list[Event]:
    """Filter one server's events, which must be in order."""
    *earlier_runs, last_run = _runs(events)
    real_runs = [run for run in earlier_runs if not _only_initializes(run)]
    return [event for run in (*real_runs, last_run) for event in _without_wait_for_bootstrap(run)]


def _runs(events: Sequence[Event]) -> Iterator[list[Event]]:
    """Split the events wherever Raft starts. One line can produce several events."""
    start_lines = {event.number for event in events if event.kind == "start"}
    run: list[Event] = []
    for event in events:
        if event.number in start_lines and run and run[-1].number != event.number:
            yield run
            run = []
        run.append(event)
    yield run


def _only_initializes(run: Sequence[Event]) -> bool:
    """Check for the temporary Raft instance that initializes the storage, as in Vault. It has no network address."""
    elections = (event for event in run if event.kind == "leader" and event.facts.logs_listen_address)
    return any(event["me"] and ":" not in event["me"] for event in elections)


def _without_wait_for_bootstrap(run: Sequence[Event]) -> list[Event]:
    """Drop the reports of having no peers if the server then bootstrapped, because a follower logs nothing more."""
    bootstrapped_at = max((index for index, event in enumerate(run) if event.kind == "bootstrap"), default=-1)
    return [
        event
        for index, event in enumerate(run)
        if index > bootstrapped_at or event.kind not in ("no-peers", "bootstrap")
    ]
