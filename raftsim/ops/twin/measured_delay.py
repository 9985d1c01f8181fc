"""Derive a model's network delay from the round trips that a raftsim leader measured."""

from dataclasses import replace

from raftsim.measure.advice_inputs import NoAdvice, read_measurements
from raftsim.products.observed_cluster import Observed
from raftsim.products.raftsim.output import not_a_status
from raftsim.server.faults.delays import LongTail


def with_measured_delay(output: Observed) -> Observed:
    """Fill in `delay_s` if the output is a status with enough samples. Raises Unreadable."""
    if output.status is None:
        return output
    try:
        latency = read_measurements(output.status).latency
    except NoAdvice:
        return output
    except (ArithmeticError, AttributeError, KeyError, TypeError, ValueError) as error:
        raise not_a_status(error) from None
    if latency is None or not isinstance(latency.delay, LongTail):
        return output
    return replace(output, delay_s=(latency.delay.median_s, latency.delay.p99_s))
