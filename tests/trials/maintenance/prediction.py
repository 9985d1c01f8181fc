"""Run `twin` and `plan` as a user does, and record their output. Saved input works without servers."""

import json
import re
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from ruamel.yaml import YAML

from tests.trials.cluster import Json
from tests.trials.maintenance.steps import Step, label, plan_text

MODEL_FILE = "model.yaml"
_INVALID_INPUT = 2
_IDENTITY_KEYS = frozenset({"address", "product_id", "product_name"})
_NOMAD_REGION_SUFFIX = ".global"
_TWIN_ADVICE = re.compile(r"To confirm that, add the output of (.*)")
_ERROR_ADVICE = re.compile(r"pass the output to 'raftsim twin'.*:\n +(.*)")


@dataclass(frozen=True)
class User:
    """`servers` describes the real servers in index order, each with its `name`, `id`, and `ip`.

    `contact` is the index of the server that the user ran the product's commands against, if it's known.
    """

    directory: Path
    environment: Mapping[str, str]
    servers: Sequence[Json]
    contact: int | None = None

    def twin(self, files: Sequence[str], options: Sequence[str] = ()) -> Json:
        """Model the cluster. Each node of the model gains `server`, the index of the real server or None."""
        paths = [self.directory / f"output{number}.txt" for number in range(len(files))]
        for path, text in zip(paths, files, strict=True):
            path.write_bytes(text.encode())
        (self.directory / MODEL_FILE).unlink(missing_ok=True)
        result = self.raftsim("twin", *(path.name for path in paths), *options, f"-out={MODEL_FILE}")
        record = {"exit_code": result.returncode, "output": result.stdout + result.stderr, "cluster": None}
        if result.returncode == 0:
            cluster = YAML(typ="safe").load(self.directory / MODEL_FILE)["cluster"]
            indexes = self._real_servers(cluster["nodes"])
            nodes = [node | {"server": index} for node, index in zip(cluster["nodes"], indexes, strict=True)]
            record["cluster"] = cluster | {"nodes": nodes}
        return record

    def plan(self, twin: Json, zones: Sequence[str], steps: Sequence[Step], options: Sequence[str] = ()) -> Json:
        """Add the zones to the model, and check the plan. `outcome` is raftsim's verdict, or why there isn't one."""
        text = plan_text(steps, {label(index): name for name, index in model_names(twin).items()})
        if twin["cluster"] is None:
            return {"text": text, "outcome": "no-model", "errors": "", "report": {}}
        self._add_zones(twin["cluster"]["nodes"], zones)
        result = self.raftsim("plan", MODEL_FILE, f"-do={text}", "-json", "-j=1", *options)
        try:
            report = json.loads(result.stdout)
        except ValueError:
            report = {}
        outcome = report.get("outcome", "rejected" if result.returncode == _INVALID_INPUT else "crashed")
        return {"text": text, "outcome": outcome, "errors": result.stderr, "report": report}

    def _real_servers(self, nodes: Sequence[Json]) -> list[int | None]:
        """Match the nodes to real servers.

        A single node that has no identity is matched by elimination. If it's the whole model, it must be the server
        that the user queried. For example, a standby's `vault status` has neither its name nor its address.
        """
        indexes = [self._real_server(node) for node in nodes]
        anonymous = [position for position, node in enumerate(nodes) if _IDENTITY_KEYS.isdisjoint(node)]
        unmatched = set(range(len(self.servers))) - set(indexes)
        if len(anonymous) == len(unmatched) == 1:
            indexes[anonymous[0]] = unmatched.pop()
        elif len(anonymous) == len(nodes) == 1:
            indexes[0] = self.contact
        return indexes

    def _real_server(self, node: Json) -> int | None:
        host = node.get("address", "").rpartition(":")[0]
        name = node.get("product_name", node["id"]).removesuffix(_NOMAD_REGION_SUFFIX)
        clues = [("ip", host), ("id", node.get("product_id")), ("name", name)]
        matches = (index for key, value in clues for index, server in enumerate(self.servers) if server[key] == value)
        return next(matches, None)

    def _add_zones(self, nodes: Sequence[Json], zones: Sequence[str]) -> None:
        if not zones:
            return
        yaml = YAML()
        yaml.preserve_quotes = True
        model = yaml.load(self.directory / MODEL_FILE)
        for entry, node in zip(model["cluster"]["nodes"], nodes, strict=True):
            entry["zone"] = zones[node["server"] or 0]
        yaml.dump(model, self.directory / MODEL_FILE)

    def raftsim(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-m", "raftsim", *arguments],
            cwd=self.directory,
            env=self.environment,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
        )


def requested_commands(twin: Json, plan: Json, succeeds: Callable[[str], bool]) -> list[str]:
    """Return the commands whose output `plan` tells the user to pass to `twin`.

    The user never edits the model, so the outcome stays unknown if that's the only advice. `succeeds` tries a command.
    """
    commands = _ERROR_ADVICE.findall(plan["errors"]) if plan["outcome"] == "rejected" else []
    for unknown in plan["report"].get("unknowns", []) if plan["outcome"] == "unknown" else []:
        if "'raftsim twin' again as it advised" in unknown["advice"]:
            commands.append(_advised_command(twin, succeeds))
        elif "'raftsim twin'" in unknown["advice"]:
            commands.append(unknown["command"])
    return list(dict.fromkeys(filter(None, commands)))


def _advised_command(twin: Json, succeeds: Callable[[str], bool]) -> str:
    """Return the command whose output `twin` asked for, or "". If it offered several, prefer the first that works."""
    advice = _TWIN_ADVICE.search(twin["output"])
    if advice is None:
        return ""
    *preferred, last = re.findall(r"'([^']+)'", advice[1])
    return next(filter(succeeds, preferred), last)


def model_names(twin: Json) -> dict[str, int]:
    """Map the model's server names to the indexes of the real servers."""
    nodes = twin["cluster"]["nodes"] if twin["cluster"] else []
    return {node["id"]: node["server"] for node in nodes if node["server"] is not None}
