"""Analyze server logs for `raftsim explain`.

- `read_logs.py` reads the files with the help of `reading/`, and passes the lines to the next three parts.
- `timeline.py` extracts Raft events, as defined in `products/*/logs.toml`. `incidents.py` groups them.
- `matches.py` looks lines up in the products' catalogs, and `inner_errors.py` classifies their errors.
- `digest.py` groups every warning and error, known or not. `digest_ranking.py` chooses which groups to show.
- `diagnosis/` draws conclusions from the incidents and matches, and formats them as text, JSON, or a scenario.
- `timeline_page.py` renders the conclusions and the digest as HTML.
"""
