"""Conclusions as a scenario and as an HTML report."""

import re
from dataclasses import replace

import pytest

from raftsim.cli.main import main
from raftsim.ops.logs.diagnosis.incident_scenario import scenario
from raftsim.ops.logs.load_catalog import catalog_for
from tests.ops.logs.logs import RECORDED, explained, recorded

pytestmark = pytest.mark.integration


def test_cause_without_scenario_is_an_error(tmp_path, capsys):
    assert main(["explain", f"-scenario={tmp_path / 'out.yaml'}", str(RECORDED / "etcd-other-cluster.log")]) == 1
    assert re.search("no scenario.*other-cluster", capsys.readouterr().err)
    assert not (tmp_path / "out.yaml").exists()


@pytest.mark.parametrize(
    ("product", "cause_id"),
    [(key, name) for key in ("consul", "etcd") for name, cause in catalog_for(key).causes.items() if cause.scenario],
)
@pytest.mark.sampled(3)
def test_every_scenario_runs(product, cause_id, tmp_path, capsys):
    cause = catalog_for(product).causes[cause_id]
    [answer] = explained(tmp_path, recorded("nomad-leader-frozen"))
    (tmp_path / "it.yaml").write_text(scenario(replace(answer, cause=cause, product=product)))
    assert main(["run", "-seed=1", str(tmp_path / "it.yaml")]) == 0, capsys.readouterr()


def test_report_shows_gaps_as_unknown_and_links_events_to_lines(tmp_path):
    def page(name):
        assert main(["explain", f"-report={tmp_path / name}.html", str(RECORDED / f"{name}.log")]) == 0
        return (tmp_path / f"{name}.html").read_text()

    killed, stopped = page("nomad-leader-killed"), page("nomad-leader-stopped")
    assert 'class="stopped"' in stopped
    assert 'class="stopped"' not in killed
    assert "n3 is the leader in term" in killed
    assert set(re.findall('href="#(line[^"]*)', killed)) == set(re.findall('<li id="([^"]*)', killed)) != set()


def test_report_highlights_evidence_line_with_two_events(tmp_path):
    assert main(["explain", f"-report={tmp_path / 'it.html'}", str(RECORDED / "vault-two-killed.log")]) == 0
    assert len(re.findall('<li [^>]*class="proof"', (tmp_path / "it.html").read_text())) == 4
