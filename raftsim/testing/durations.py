"""Converts the durations that tests pass to the fixtures, using the scenario language's grammar."""

from datetime import timedelta

from raftsim.local_cluster.errors import ClusterError
from raftsim.scenario.language.argument_types import Duration
from raftsim.scenario.language.problems import FieldError
from raftsim.scenario.language.python_values import field_of
from raftsim.scenario.language.yaml_fields import Notes


def to_seconds(duration: Duration, election_s: float) -> float:
    """Convert a duration to seconds, where `1x` is `election_s`. Raises ClusterError for an invalid string.

    Numbers have no limits, because the fixtures accept zero and infinity.
    """
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not isinstance(duration, str):
        return duration
    notes = Notes()
    notes.election_s = election_s
    try:
        return field_of(duration, notes).duration_s()
    except FieldError as error:
        raise ClusterError(f"invalid duration: {error}") from None
