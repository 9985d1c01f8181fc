"""The web UI for traces and running clusters.

- `static/`: the scripts and styles; `assets.py` loads them and `bundle.py` joins them
- `page_server.py`: the HTTP server; `pending_calls.py` runs its slow calls and `trace_parts.py` reads long traces
- `page_actions.py`: the actions that the UI can request, through `cluster_control.py` and `search_commands.py`
- `tour/` and `tour_runs.py`: the guided tour's scenarios, and the list of its runs
- `static_site/`: the UI as files for any web host, with raftsim running in the browser

The scripts need no build step and no code of others. A folder of `static/` imports only from folders above it here:

- `page/`: elements, number formats, values in the URL, and all requests, in `server_requests.js`
- `trace/`: the file format, and a sentence for each event
- `cluster/`: the state of a cluster after an event
- `run/`: all events of a run, statistics, and the moment that is shown
- `drawing/`: cluster diagram, timeline and overview
- `panels/`: the panels with text; `run_view.js` has all panels draw the same moment
- `compare/`: a second run beside the first, also one with a planted bug
- `actions/`: actions on a running cluster, real or simulated
- `own_raft/`: an editor for a Raft of the user, which is tested in the browser
- `guided_tour/`: lessons, and the moments of runs that they explain

`main.js` connects them. The page requests nothing from other hosts, and it treats the contents of a trace as text only.
"""
