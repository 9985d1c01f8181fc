"""Show the digest in the HTML report."""

from pathlib import Path

from raftsim.ops.logs.diagnosis.diagnose import diagnose
from raftsim.ops.logs.digest_html import digest_section
from raftsim.ops.logs.read_logs import read_logs
from raftsim.ops.logs.timeline_page import page
from tests.ops.logs.digests import digest_of, line, words


def test_every_group_is_included_and_other_programs_stay_marked() -> None:
    section = digest_section(digest_of(line(f"{name} failed", own=False) for name in words(30)))
    assert section
    shown, _, collapsed = section.partition("<details>")
    assert (shown.count("<li>"), collapsed.count("<li>")) == (20, 10)
    assert collapsed.count("logged by another program") == 10


def test_report_shows_confidence_and_escapes_unknown_errors(tmp_path: Path) -> None:
    log = tmp_path / "n1.log"
    log.write_text(
        '2024-02-06T08:20:11.000Z [ERROR] nomad.raft: failed to commit logs: error="no space left on device"\n'
        '2024-02-06T08:20:12.000Z [ERROR] nomad: something new: error="<script>"\n'
    )
    logs = read_logs([str(log)])
    report = page(logs, diagnose(logs))
    assert "Proven cause" in report or "Likely cause" in report
    assert "&lt;script&gt;" in report
    assert "<script" not in report
