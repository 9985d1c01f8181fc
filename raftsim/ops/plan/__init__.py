"""`raftsim plan`: checks that a cluster survives one more failure at every point of a maintenance plan.

- `plan.py` defines the plan, `read_plan.py` reads it from a file or from -do, and `expand_steps.py` splits its steps.
  `input_hints.py` points out likely mistakes in a valid plan.
- `forecast.py` predicts every possible `cluster_state.py`. It applies the product's verified `operations.py` to the
  `server_choices.py` of each step, in `step_effects.py`, and then the `autopilot_rules.py`.
- `rehearsal.py` simulates one step with one seed, and tries each of the `further_failures.py` on a copy of the
  `simulation.py`, from its `saved_state.py`. `schedule.py` divides that work among processes.
  `step_safety.py` rates each step from all seeds, and `downtime.py` simulates its leader changes many times.
  `leader_changes.py` finds the steps that may replace the leader, although the simulations didn't.
- `assessment.py` takes the worse of the two results, and decides on one of the `outcomes.py`. `unknowns.py` finds the
  missing facts that matter, and `assumptions.py` lists the simplifications.
- `safe_order.py` searches for a safe order.
- `shortest_scenario.py` and `example_scenarios.py` write scenarios that reproduce the results.
- `runbook.py` lists the product's commands, with the real `server_ids.py`.
- `verdict_text.py` and `plan_report.py` describe the results.
- `live/` rehearses the runbook on real local servers.
"""
