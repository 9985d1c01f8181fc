"""Runs the examples of released manuals, for `test_programs.py`.

- `pages.py` reads the pages from the git history, and drops the duplicates.
- `transcript.py` runs a page, and keeps each command's output and exit codes.
- `public_results.py` compares those with the page, as far as they're public.
- `changes.py` lists the results that were corrected on purpose, and what examples rely on that isn't public.
- `exit_codes.py` records the exit codes, which pages don't show, by running each release's own code.
"""
