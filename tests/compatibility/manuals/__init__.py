"""Runs the examples of the latest release's manual, for `test_programs.py`.

- `pages.py` reads the pages from the git history.
- `transcript.py` runs a page, and keeps each command's output and exit codes.
- `public_results.py` compares those with the page, as far as they're public.
- `changes.py` lists the results that were changed on purpose.
- `exit_codes.py` records the exit codes, which pages don't show, by running the release's own code.
"""
