"""Parses the files of docs/deploy and checks that every option and key in them exists."""

import configparser
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from raftsim.agent.config import load
from raftsim.agent.identity import identify
from raftsim.agent.startup import StoredState
from raftsim.cli.arguments.go_style_options import GoOption
from raftsim.cli.commands.agent import agent
from raftsim.cli.main import main
from raftsim.http.routes import ROUTES
from raftsim.server.storage.file_system import OS_FILES
from tests.docs.pages import DOCS, blocks

DEPLOY = DOCS / "deploy"
OPTIONS = {name for entry in agent.params if isinstance(entry, GoOption) for name in entry.names}


def documents(name: str) -> list[Any]:
    return list(YAML(typ="safe", pure=True).load_all((DEPLOY / name).read_text()))


def of_kind(kind: str) -> Any:
    (found,) = [document for document in documents("kubernetes.yaml") if document["kind"] == kind]
    return found


def options(command: list[str]) -> dict[str, str]:
    """The options in a command line of `raftsim agent`. Fails if the command does not have one of them."""
    assert command[0] == "agent"
    pairs: dict[str, str] = {}
    for word in command[1:]:
        option = re.fullmatch(r"-([a-z-]+)=(.+)", word)
        assert option is not None, word
        pairs[option[1]] = option[2]
    assert pairs.keys() <= OPTIONS
    return pairs


def check(tmp_path: Path, text: str, names: list[str], addresses: list[str]) -> None:
    """Check that every server finds its address in the configuration, all start the same cluster, and none warns."""
    file = tmp_path / "cluster.yaml"
    file.write_text(text)
    found = []
    for name, address in zip(names, addresses, strict=True):
        config = load([file], {"name": name}, dev=False)
        assert not config.warnings
        assert sorted(config.retry_join) == sorted(addresses)
        (tmp_path / name).mkdir()
        own, settings = identify(config, tmp_path / name, StoredState(), OS_FILES)
        assert settings.plan is not None
        assert own.address == address
        found.append(settings.plan)
    assert found == [found[0]] * len(names)


def built_image() -> str:
    """The name that the documented command gives to the image."""
    command = re.search(r"docker build -t (\S+) -f docs/deploy/Dockerfile \.", (DEPLOY / "Dockerfile").read_text())
    assert command is not None
    assert command[0] in (DOCS / "how-to/run-agents.md").read_text()
    return command[1]


def test_systemd_unit_settings() -> None:
    unit = configparser.RawConfigParser(strict=True)
    unit.optionxform = str  # type: ignore[assignment,method-assign]
    unit.read(DEPLOY / "raftsim.service")
    program, *command = unit["Service"]["ExecStart"].split()
    assert program == "/usr/local/bin/raftsim"
    assert options(command) == {"config": "/etc/raftsim.d"}
    assert unit["Service"]["Type"] == "notify"
    assert f"/var/lib/{unit['Service']['StateDirectory']}" in (DEPLOY / "server.hcl").read_text()


@pytest.mark.integration
@pytest.mark.linux
@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="systemd-analyze isn't installed")
def test_systemd_analyze_accepts_unit(tmp_path: Path) -> None:
    unit = tmp_path / "raftsim.service"
    text = (DEPLOY / "raftsim.service").read_text()
    unit.write_text(text.replace("/usr/local/bin/raftsim", sys.executable))  # the program must exist
    found = subprocess.run(
        ["systemd-analyze", "verify", str(unit)],
        capture_output=True,
        text=True,
        check=False,
        env=os.environ | {"SYSTEMD_LOG_LEVEL": "warning"},
    )
    mine = [line for line in found.stderr.splitlines() if "raftsim" in line]
    assert (found.returncode, mine) == (0, [])


def test_server_config_is_valid(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["config", "validate", str(DEPLOY / "server.hcl")]) == 0
    assert capsys.readouterr().err == ""
    for name, address in (("n1", "10.0.0.1:4647"), ("n3", "10.0.0.3:4647")):
        own, _ = identify(load([DEPLOY / "server.hcl"], {"name": name}, dev=False), tmp_path, StoredState(), OS_FILES)
        assert own.address == address


def test_docs_match_server_config() -> None:
    page = DOCS / "how-to/run-agents.md"
    (shown,) = [block.body for block in blocks(page) if block.options.get("file") == "server.hcl"]
    kept = [line for line in (DEPLOY / "server.hcl").read_text().splitlines() if not line.startswith("#")]
    assert shown == kept


def test_compose(tmp_path: Path) -> None:
    (compose,) = documents("compose.yaml")
    names = list(compose["services"])
    text = compose["configs"]["cluster"]["content"]
    for name, service in compose["services"].items():
        assert service["image"] == built_image()
        mounted = {mount["source"]: mount["target"] for mount in service["configs"]}
        assert options(service["command"]) == {"config": mounted["cluster"], "node": name}
        assert service["volumes"] == [f"{name}:/var/lib/raftsim"]
        assert service["healthcheck"]["test"][:2] == ["CMD", "raftsim"]
        assert name in compose["volumes"]
    assert "data_dir: /var/lib/raftsim\n" in text
    check(tmp_path, text, names, [f"{name}:4647" for name in names])


def test_kubernetes(tmp_path: Path) -> None:
    stateful, service, config = of_kind("StatefulSet"), of_kind("Service"), of_kind("ConfigMap")
    name, spec = stateful["metadata"]["name"], stateful["spec"]
    assert spec["serviceName"] == service["metadata"]["name"]
    assert spec["selector"]["matchLabels"] == spec["template"]["metadata"]["labels"] == service["spec"]["selector"]
    (container,) = spec["template"]["spec"]["containers"]
    assert container["image"] == built_image()
    assert container["imagePullPolicy"] == "IfNotPresent"  # by default, an image without a tag is always pulled
    mounts = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
    assert options(container["args"]) == {"config": f"{mounts['config']}/cluster.yaml", "node": "$(POD_NAME)"}
    assert container["env"][0]["name"] == "POD_NAME"
    for probe in ("readinessProbe", "livenessProbe"):
        assert container[probe]["httpGet"]["path"] in ROUTES
    text = config["data"]["cluster.yaml"]
    assert f"data_dir: {mounts['data']}\n" in text
    pods = [f"{name}-{ordinal}" for ordinal in range(spec["replicas"])]
    check(tmp_path, text, pods, [f"{pod}.{spec['serviceName']}:4647" for pod in pods])
    assert of_kind("PodDisruptionBudget")["spec"]["minAvailable"] == spec["replicas"] // 2 + 1


def test_dockerfile_entrypoint_and_extras() -> None:
    text = (DEPLOY / "Dockerfile").read_text()
    assert 'ENTRYPOINT ["raftsim"]' in text
    extras = re.search(r"/src\[([a-z,]+)\]", text)
    assert extras is not None
    pyproject = (DOCS.parent / "pyproject.toml").read_text()
    for extra in extras[1].split(","):
        assert re.search(rf"^{extra} = \[", pyproject, re.MULTILINE)
