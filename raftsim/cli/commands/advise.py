"""`raftsim advise`: recommends election timeouts."""

from typing import Any, Final

from raftsim.agent.config_values import format_duration
from raftsim.api_client.client import Client
from raftsim.base.errors import BAD_INPUT, failing
from raftsim.base.worker_pool import processes
from raftsim.cli.arguments.client_options import with_client
from raftsim.cli.arguments.go_style_options import command, jobs_option, number_option, option
from raftsim.cli.printing.fitted_table import Cell, fitted_table
from raftsim.cli.printing.progress import Progress
from raftsim.cli.printing.results import verdict_line
from raftsim.cli.printing.tables import show_json
from raftsim.cli.printing.terminal import Style, wrapped
from raftsim.measure.advice_inputs import (
    Measured,
    NoAdvice,
    Requirements,
    parse_latency,
    parse_pause,
    parse_span,
)
from raftsim.measure.cluster_latencies import measure_cluster
from raftsim.measure.timeout_advice import Advice, Row
from raftsim.measure.timeout_advice import advise as simulate

PAUSE: Final = "100ms"


@command(
    "advise",
    ("Measure the cluster at NOMAD_ADDR", "raftsim advise"),
    ("Plan a cluster that doesn't exist yet", "raftsim advise -latency=1ms..4ms -write=2ms -servers=5"),
    ("Specify the latency as percentiles", "raftsim advise -latency=p50=30ms,p99=80ms"),
    ("Make sure a leader can survive a half-second pause", "raftsim advise -latency=1ms -pause=500ms"),
    usage_code=BAD_INPUT,
)
@option("latency", value="TIME", default="", help="One-way message latency: 2ms, 1ms..4ms, or p50=2ms,p99=9ms.")
@option(
    "write",
    value="TIME",
    default="",
    help="Durable write latency: 2ms or 1ms..4ms. Default: the measured latency, or 0ms with -latency.",
)
@option(
    "servers", value="N", type=int, help="Number of voters. Default: the cluster's current number, or 3 with -latency."
)
@option("failed", value="N", type=int, default=1, help="Number of failed voters, including the leader.")
@option(
    "pause",
    value="TIME",
    default="",
    help=(
        f"How long a leader must be able to pause without losing leadership. Default: {PAUSE} or the longest "
        "measured latency, whichever is longer."
    ),
)
@number_option("trials", 50, 100_000, default=300, help="Number of elections to simulate for each row.")
@number_option("seed", 0, 1 << 32, default=0, help="Seed for the first simulated election.")
@jobs_option
@option("json", dest="as_json", help="Output the advice as JSON.")
@with_client()
def advise(client: Client, *, trials: int, seed: int, j: int, as_json: bool, latency: str, **options: Any) -> int:
    """Recommend election timeouts and a heartbeat interval.

    The output also shows what longer and shorter timeouts would cost.

    Without -latency, raftsim queries the leader of a running cluster for its recent follower and disk latencies. The
    one-way latency is taken to be half the round trip to the slowest follower.

    Each row is computed analytically and checked against simulated elections. It shows how often the vote splits, how
    long the cluster has no leader after the leader goes silent, and how long a leader can pause without losing
    leadership. If the leader's process crashes instead, the other servers replace it sooner (see
    raftsim.fast_failover).

    The exit code is 1 if the cluster can't be measured and 2 if the options are invalid.
    """
    with failing(NoAdvice, "Can't recommend timeouts", code=BAD_INPUT):
        source = None
        if not latency:
            with Progress() as progress:
                source = measure_cluster(client, progress.show)
        requirements = _requirements(source, latency, **options)
        with Progress() as progress, processes(j) as executor:

            def show(timeout_s: float) -> None:
                progress.show(f"simulating elections with a minimum timeout of {_ms(timeout_s)}")

            advice = simulate(requirements, trials, seed, executor, show)
    if as_json:
        show_json(_to_json(advice, source))
    else:
        print("\n".join(_lines(advice, source)))
    return 0


def _requirements(
    source: Measured | None, latency: str, *, write: str, servers: int | None, failed: int, pause: str
) -> Requirements:
    one_way = source.latency if source is not None and source.latency is not None else parse_latency(latency)
    default_write_s = (0.0, 0.0) if source is None else source.write_s
    pause_s = parse_pause(pause or PAUSE)
    if servers is None:
        servers = 3 if source is None else source.voters
    return Requirements(
        servers=servers,
        failed=failed,
        latency=one_way,
        write_s=parse_span("write", write) if write else default_write_s,
        pause_s=pause_s if pause or source is None else max(pause_s, source.longest_s),
    )


def _lines(advice: Advice, source: Measured | None) -> list[str]:
    requirements = advice.wanted
    best = advice.best
    one_way = requirements.latency
    latency = f"one-way latency {_range(one_way.fast_s, one_way.slow_s)} (mean {_ms(one_way.mean_s)})"
    lines = [
        (
            f"{requirements.servers} servers, {requirements.failed} failed, {latency}, write latency "
            f"{_range(*requirements.write_s)}"
        )
    ]
    if source is not None:
        lines.append(f"Measured by {source.server}. The longest latency was {_ms(source.longest_s)}.")
    heading = ("", "Timeouts", "Heartbeat", "Split", "Simulated", "Failover", "Simulated", "99 %", "Pause")
    table = fitted_table([_row(row, best) for row in advice.rows], headings=[heading])
    agreement = "agree" if best.agrees else "disagree, so trust the simulation"
    accuracy = (
        f"For the recommended row, the computed failover time and {advice.trials:,} simulated failovers {agreement}."
    )
    keys = [f'  "{key}": "{value}"' for key, value in _config_values(best).items()]
    recommendation = f"Recommended: election timeout {_timeout_range(best)}, heartbeat every {_ms(best.heartbeat_s)}."
    conclusion = [verdict_line(recommendation, Style.GOOD), wrapped(f"Reason: {advice.reason}."), wrapped(accuracy)]
    return [wrapped("\n".join(lines)), "", table, "", *conclusion, "", '"raftsim": {', ",\n".join(keys), "}"]


def _row(row: Row, best: Row) -> list[Cell]:
    texts = (
        "*" if row is best else "",
        _timeout_range(row),
        _ms(row.heartbeat_s),
        f"{row.split:.1%}",
        f"{row.simulated_split:.1%}",
        *(_ms(time_s) for time_s in (row.failover_s, row.simulated_s, row.p99_s, row.pause_s)),
    )
    return [Cell(text, Style.GOOD if row is best else None) for text in texts]


def _timeout_range(row: Row) -> str:
    return _range(row.timeout_s, 2 * row.timeout_s)


def _range(min_s: float, max_s: float) -> str:
    return _ms(min_s) if min_s == max_s else f"{_ms(min_s)} to {_ms(max_s)}"


def _ms(seconds: float) -> str:
    ms = 1000 * seconds
    return f"{ms:,.0f} ms" if ms >= 100 else f"{ms:.3g} ms"


def _config_values(row: Row) -> dict[str, str]:
    return {
        "election_timeout_min": format_duration(row.timeout_s),
        "election_timeout_max": format_duration(2 * row.timeout_s),
        "heartbeat_interval": format_duration(row.heartbeat_s),
    }


def _to_json(advice: Advice, source: Measured | None) -> dict[str, Any]:
    requirements = advice.wanted
    return {
        "Servers": requirements.servers,
        "Failed": requirements.failed,
        "MeasuredBy": None if source is None else source.server,
        "Latency": {
            "Mean": requirements.latency.mean_s,
            "Fast": requirements.latency.fast_s,
            "Slow": requirements.latency.slow_s,
        },
        "Write": {"Min": requirements.write_s[0], "Max": requirements.write_s[1]},
        "Pause": requirements.pause_s,
        "Trials": advice.trials,
        "Rows": [
            {
                "TimeoutMin": row.timeout_s,
                "TimeoutMax": 2 * row.timeout_s,
                "Heartbeat": row.heartbeat_s,
                "Split": round(row.split, 6),
                "SimulatedSplit": round(row.simulated_split, 6),
                "Failover": round(row.failover_s, 6),
                "SimulatedFailover": round(row.simulated_s, 6),
                "SimulatedFailover99": round(row.p99_s, 6),
                "ToleratedPause": round(row.pause_s, 6),
                "Agrees": row.agrees,
                "Recommended": row is advice.best,
            }
            for row in advice.rows
        ],
        "Reason": advice.reason,
        "Configuration": {"raftsim": _config_values(advice.best)},
    }
