"""`raftsim demo -time=virtual`: exposes simulated servers on real HTTP ports."""

from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path
from secrets import randbelow

from raftsim.agent.client_environment import client_environment
from raftsim.agent.deferred_signals import DeferredSignals, Interrupted
from raftsim.base.errors import Failure
from raftsim.cli.page.demo_page import print_stopping, protocol_line, serve_simulated_page
from raftsim.cli.printing import run_output
from raftsim.cli.printing.cluster_output import LIST_PEERS, show_next_steps
from raftsim.cli.printing.terminal import show
from raftsim.local_cluster.cluster_spec import ClusterSpec, make_plan
from raftsim.scenario.interactive.http_ports import HttpPorts
from raftsim.scenario.interactive.paced_target import PacedTarget
from raftsim.scenario.interactive.time_travel import RewindableCluster
from raftsim.scenario.language.load import resolve_vary
from raftsim.scenario.language.read_cluster import MAX_NODES
from raftsim.scenario.language.read_scenario import scenario_from_head
from raftsim.scenario.library import shell_quote
from raftsim.scenario.load_by_name import load_all
from raftsim.scenario.model.scenario_model import Scenario, ScenarioCluster
from raftsim.scenario.steps.run_context import Line
from raftsim.scenario.steps.run_report import Report


def run_virtual_demo(file: str | None, spec: ClusterSpec, seed: int | None, signals: DeferredSignals) -> None:
    """Simulate the scenario in `file`, or else the cluster in `spec`, until Ctrl-C.

    Raises Failure or ClusterError if the simulation can't start.
    """
    seed = randbelow(1 << 32) if seed is None else seed
    if file:
        loaded = signals.during(lambda: load_all([file], live=False, machine=spec.machine))
        scenario = resolve_vary(loaded[0], seed)
        plan = make_plan(replace(spec, nodes=scenario.cluster.nodes), Path())
    elif spec.nodes > MAX_NODES:
        raise Failure(f"a simulated cluster must have 1 to {MAX_NODES} servers, got {spec.nodes}")
    else:
        plan = make_plan(spec, Path())
        machine_setting = {"machine": spec.machine} if spec.machine else {}
        cluster = ScenarioCluster(
            tuple(node.name for node in plan.nodes), raft_protocol=spec.raft_protocol, acl=spec.acl
        )
        scenario = replace(
            scenario_from_head({"name": "demo", "disks": {"form": "bytes"}, **machine_setting}, ""), cluster=cluster
        )
    http_ports = {name: node.http_port for name, node in zip(scenario.cluster.names, plan.nodes, strict=False)}

    def print_line(line: Line) -> None:
        print(run_output.line_text(line), flush=True)

    def print_verdict(report: Report) -> None:
        if file or report.reason:
            replay_command = f"raftsim run {shell_quote(report.file)} -seed={seed}"
            print("\n".join(run_output.verdict_lines(report, replay_command)), flush=True)

    try:
        with (
            HttpPorts(http_ports, acl=scenario.cluster.acl) as ports,
            closing(
                signals.during(partial(RewindableCluster, scenario, seed, ports, print_line, print_verdict))
            ) as history,
            serve_simulated_page(history, ports) as ui_url,
        ):
            if not history.has_acls:  # With ACLs, there's no view without the token.
                ports.link_live_view(ui_url.partition("#")[0])
            _show_banner(history.present.target, ports, scenario, seed, ui_url)
            while True:
                ports.serve(signals.during(history.turn))
    except OSError as error:
        raise Failure(error.strerror or str(error)) from None
    except Interrupted:
        print_stopping()


def _show_banner(servers: PacedTarget, ports: HttpPorts, scenario: Scenario, seed: int, ui_url: str) -> None:
    names = servers.names
    show(f"==> Starting raftsim demo: {len(names)} simulated servers in virtual time, seed {seed}")
    for name in names:
        print(f"    {name:<3} http {ports.address(name)}  rpc {servers.address(name)} (simulated)")
    environment = client_environment(f"http://{ports.address(names[0])}")
    show(protocol_line(scenario.cluster.raft_protocol))
    show_next_steps(ui_url, environment, LIST_PEERS, acl=scenario.cluster.acl)
