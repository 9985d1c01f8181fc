"""Single runs that need the swarm or an HTML report. Other scenario runs only need `scenario/single_run.py`.

`scenario_report.py` runs a scenario and collects the data for its report. `plan_run.py` does that for a swarm plan,
which `plan_runner.py` executes in its tier while `fault_counter.py` counts the faults.
"""
