"""Runs one scenario for `raftsim run`, sweep reports, and plan reports.

`play_scenario.py` combines the scenario runner with mutants, traces, and reports. `run_story.py` summarizes the run in
one sentence, and `scenario_report.py` collects the data for its report.
"""
