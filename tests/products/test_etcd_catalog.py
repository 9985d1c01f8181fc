"""Checks etcd's catalog against realistic log lines."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from raftsim.ops.logs.catalog import Message, Role, StepTemplate
from raftsim.ops.logs.load_catalog import catalog_for
from raftsim.ops.logs.read_logs import read_logs

CATALOG = catalog_for("etcd")
RECORDED = Path(__file__).parents[1] / "ops" / "logs" / "recorded"
DISTRIBUTIONS = ("", "k3s", "rke2", "kubeadm")


def _examples() -> Iterator[tuple[str, str]]:
    expected = ""
    for line in Path(__file__).with_name("etcd_catalog_lines.txt").read_text(encoding="utf-8").splitlines():
        if line.startswith("== "):
            expected = line.removeprefix("== ")
        elif line and not line.startswith("#"):
            yield expected, line


EXAMPLES = list(_examples())


def _label(message: Message) -> str:
    return f"{message.confidence} {message.cause}" if message.role is Role.CAUSE else message.role


def _labels(path: Path) -> set[str]:
    matches = read_logs([str(path)], product="etcd").matches
    return {_label(match.message) for match in matches if match.message}


def _write(directory: Path, line: str) -> Path:
    path = directory / "server.log"
    path.write_text(line + "\n", encoding="utf-8")
    return path


def _steps() -> Iterator[StepTemplate]:
    for cause in {message.cause for message in CATALOG.messages if message.cause}:
        for step in CATALOG.causes[cause].steps:
            yield from CATALOG.repairs[step] if isinstance(step, str) else [step]
    yield from CATALOG.repairs["recover-quorum"]


@pytest.mark.parametrize(("expected", "line"), EXAMPLES, ids=[expected for expected, _ in EXAMPLES])
def test_line_matches_its_entry(expected: str, line: str, tmp_path: Path) -> None:
    assert _labels(_write(tmp_path, line)) == {expected}


def test_every_cause_has_an_example() -> None:
    causes = {message.cause for message in CATALOG.messages if message.cause}
    assert causes <= {expected.split()[-1] for expected, _ in EXAMPLES}


@pytest.mark.parametrize(
    "line",
    [
        (
            'E0305 10:00:00.000000 812 remote_image.go:180] "PullImage from image service failed" err="failed to do'
            ' request: x509: certificate signed by unknown authority"'
        ),
        (
            'E0305 10:00:00.000000 812 authn.go:73] "Unable to authenticate the request" err="x509: certificate'
            ' has expired or is not yet valid"'
        ),
        "Mar 05 10:00:03 node-a containerd[900]: panic: freepages: failed to get all reachable pages",
    ],
)
def test_errors_from_other_programs_are_not_attributed_to_etcd(line: str, tmp_path: Path) -> None:
    assert not _labels(_write(tmp_path, line))


@pytest.mark.parametrize("name", ["etcd-transfer", "etcd-leader-stopped", "etcd-leader-killed"])
def test_ordinary_leader_change_matches_no_cause(name: str) -> None:
    assert _labels(RECORDED / f"{name}.log") <= {"noise", "symptom"}


@pytest.mark.parametrize("program", ["k3s", "rke2", "kubeadm"])
def test_commands_are_limited_to_their_distribution(program: str) -> None:
    steps = [template for template in _steps() if template.step.command.startswith(f"{program} ")]
    assert {template.distributions for template in steps} == {(program,)}


@pytest.mark.parametrize("distribution", DISTRIBUTIONS)
@pytest.mark.parametrize("repair", ["replace-server", "rejoin-empty", "recover-quorum", "restore-backup"])
def test_every_distribution_has_each_destructive_repair(repair: str, distribution: str) -> None:
    steps = [template.step for template in CATALOG.repairs[repair] if distribution in (template.distributions or ())]
    assert any(step.destructive for step in steps)


def test_auth_logger_is_not_mistaken_for_vault(tmp_path: Path) -> None:
    lines = (
        "2019-03-05 10:00:00.000000 I | etcdmain: etcd Version: 3.3.11\n"
        "2019-03-05 10:00:01.000000 W | auth: simple token is not cryptographically signed"
    )
    assert read_logs([str(_write(tmp_path, lines))]).products == ["etcd"]
