"""`raftsim plan`: checks that a cluster survives one more failure after every step of a maintenance plan.

- `plan.py` defines the plan, and `read_plan.py` reads it from a file or from -do.
- `rehearsal.py` simulates it with one seed, and tries each of the `further_failures.py` from a `checkpoint.py`.
- `step_safety.py` decides from all seeds which steps are unsafe.
- `safe_order.py` searches for a safe order, using the membership that `forecast.py` predicts.
- `shortest_scenario.py` and `example_scenarios.py` write scenarios that reproduce the results.
- `runbook.py` lists the product's commands, and `verdict_text.py` and `plan_report.py` describe the results.
"""
