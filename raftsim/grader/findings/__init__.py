"""`raftsim test -keep-going`: runs every seed, and turns each distinct failure into a finding that's ready to file.

- `sweep.py`: runs the seeds and groups the failures, using `isolated_executor.py` on a Dask cluster
- `symptoms.py`: what tells one failure from another, based on `stack_traces.py` and `server_logs.py`
- `investigation.py`: shrinks and records one run of each group, in a directory from `directories.py`
- `finding_files.py`: the names of a finding's files, and how to recognize an earlier sweep's
- `baseline.py`: the known findings from an earlier sweep
- `sweep_report.py`: the JSON result and the files of all findings, including the Markdown from `issue_text.py`
"""
