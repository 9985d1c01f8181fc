"""`raftsim why`: diagnoses a running cluster of any product, in one pipeline.

1. Collect. `watch.py` repeats the observations of `products/survey.py` until the diagnosis is stable, and adds the
   processes from `local_processes.py`, `local_disks.py`, and `stored_state.py`. For the screens, `monitor.py`,
   `simulated.py`, and `status_page_worker.py` keep a `window.py` of rounds. All later stages are pure functions of the
   `Survey`.
2. Group. `grouping.py` separates the clusters, and `roster.py` matches observations to members.
3. Prove. `leadership.py`, `log_progress.py`, `gossip_pool.py`, `server_state.py`, `latency.py`, `probes.py`,
   `reliability.py`, and `cluster_state.py` derive only what the evidence shows. Any fact can be unknown.
4. Run every rule in `cluster_rules.py`, `commit_rules.py`, `probe_rules.py`, `server_rules.py`, `status_rules.py`,
   `removal_rules.py`, `transfer_rules.py`, and `local_rules.py`. Rules return the data in `findings.py`, with text from
   `evidence.py` and `repair_steps.py`. `diagnosis.py` combines the results.
5. Plan. For a raftsim cluster, `repair/` turns all findings into one ordered repair.
6. Decide. `verdict.py` and `next_step.py` give the verdict that every command and screen displays.
   `local_paths.py` hides a cluster's directory from viewers without a token.
7. Render. `report.py` builds the JSON document, and `gaps.py` adds what couldn't be verified.

`subjects.py` and `status_reasons.py` handle `raftsim why SUBJECT`.
"""
