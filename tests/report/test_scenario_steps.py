"""The steps of a scenario file, with their output."""

from raftsim.report.report_model import OutputLine, Step
from raftsim.report.scenario_steps import scenario_steps

TEXT = """\
name: x
steps:
  - run: 1s
  # Whoever leads
  # is lost.
  - crash: leader
    as: old

  - check:
      - {leader: one}
      - {voters: 3}
  - run: 2s
expect:
  - {acked: present}
"""


def test_output_belongs_to_its_step() -> None:
    """Output of a part of a step belongs to the step. A final expectation is not a step, but its output is shown as
    well.
    """
    told = [OutputLine(float(time), f"line {line}") for time, line in enumerate((0, 3, 6, 10, 11, 14))]
    account = list(zip((0, 3, 6, 10, 11, 14), told, strict=True))
    assert scenario_steps(TEXT, [3, 6, 9, 12], {3: 0.0, 6: 1.0, 9: 1.5}, account) == [
        Step(3, "", "run: 1s", 0.0, (told[1],)),
        Step(6, "Whoever leads is lost.", "crash: leader\nas: old", 1.0, (told[2],)),
        Step(9, "", "check:\n  - {leader: one}\n  - {voters: 3}", 1.5, (told[3], told[4])),
        Step(12, "", "run: 2s", None, ()),
        Step(14, "", "{acked: present}", 5.0, (told[5],)),
    ]
