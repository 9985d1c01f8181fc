"""Scenario execution: the run context, an action for each step, the final checks, and the report.

Each step runs in a `RunContext`, which acts on a simulated or live `Target` and on its fault table.

- Every observation updates `model/observed_state.py` with the newest committed configuration, so selectors also notice
  changes that autopilot made.
- `RunContext.submit` and the `operator` step add reads and writes to `model/request_history.py`. `request_check.py`
  checks them at the end of every run. It sends nothing, so it can't change a digest. A step that may lose data on
  purpose must call `end_guarantees`.
- `scenario/recording.py` saves a Python program's calls as steps that replay exactly, so a `Cluster` method must
  advance time only through steps. `interactive/recorded_steps.py` records a web UI user's actions, with approximate
  timing.
"""
