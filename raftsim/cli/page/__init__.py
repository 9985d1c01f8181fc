"""The parts of the web UI that need the command line, the grader, or the mutants. Everything else is in `raftsim.web`.

- `demo_page.py`: serves the web UI for a running cluster
- `recovery_action.py`: runs `cluster recover` for its highlighted button
- `repair_actions.py`: runs that button's other repairs that aren't scenario steps
- `simulated_verdict.py`: supplies the verdict on a simulated cluster
- `tour_traces.py`: simulates the runs of the guided tour
- `background_commands.py`: runs commands such as `shrink` for the web UI, in child processes
- `worker_entry.py`: runs the same commands in a Web Worker, on a static site
- `generated_scripts.py`: writes the JavaScript files that copy tables from the Python code
"""
