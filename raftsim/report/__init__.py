"""Reports on runs: a self-contained HTML page, and the same content as JSON.

- `report_model.py`: the content of a report
- `read_trace.py`: builds that content from a trace, using the other `read_*.py` modules and `requests.py`
- `requests.py`, `variable_history.py`, `client_results.py`, `client_waits.py`: what the clients saw
- `scenario_steps.py`: the scenario's steps with their output
- `story.py`: the run in a few sentences
- `report_page.py` and `sweep_page.py`: the pages, assembled from `sections.py`, `*_section.py`, and `*_diagram.py`
- `report_files.py`: writes the page and the JSON to disk
- `embedded_player.py` and `recording.py`: the web UI and the traces inside a report
- `html.py`, `html_document.py`, `widgets.py`, `formatting.py`: building blocks
"""
