"""Run reports, written as a self-contained HTML page and as JSON with the same content.

- `report_model.py` defines the content of a report.
- `read_trace.py` builds that content from a trace, using `trace/timeline/`, `read_*.py`, and `requests.py`.
- `requests.py`, `variable_history.py`, `client_results.py`, and `client_waits.py` analyze what the clients saw.
- `scenario_steps.py` pairs the scenario's steps with their output.
- `story.py` summarizes the run in a few sentences.
- `sweep_result.py` defines the data in a sweep's report, and `distribution_text.py` describes its figures.
- `breakdown_text.py` and `breakdown_chart.py` describe and draw a sweep's comparisons, with `inference.py`.
- `report_page.py` and `sweep_page.py` assemble the pages from `sections.py`, `*_section.py`, and `*_diagram.py`.
- `report_files.py` writes the HTML and JSON files.
- `embedded_player.py` and `recording.py` embed the web UI and the traces in a report.
- `html.py`, `html_document.py`, `widgets.py`, `line_chart.py`, and `formatting.py` are shared building blocks.
"""
