"""The web UI for traces and running clusters.

- `static/`: the scripts and styles, which `assets.py` loads and `bundle.py` bundles
- `page_server.py`: the HTTP server, which uses `pending_calls.py` for slow calls and `trace_parts.py` for long traces
- `page_actions.py`: the actions that the UI can request, through `cluster_control.py` and `search_commands.py`
- `next_step.py`: runs the next step of the cluster's verdict
- `tour/` and `tour_runs.py`: the guided tour's scenarios and the list of runs that it uses
- `static_site/`: a static version of the UI for any web host, with raftsim running in the browser

The scripts have no build step and no third-party dependencies. Each directory in `static/` may import only from the
directories listed above it:

- `page/`: DOM helpers, number formatting, URL state, and all requests (`server_requests.js`)
- `trace/`: the trace format and event descriptions
- `cluster/`: the cluster's state after each event
- `run/`: a run's events, its statistics, and the playback position
- `drawing/`: the cluster diagram, timeline, and overview
- `panels/`: the text panels, which `run_view.js` keeps in sync
- `compare/`: comparison with a second run, optionally with a mutant injected
- `actions/`: actions on a running cluster, live or simulated
- `own_raft/`: an editor where users write their own Raft and test it in the browser
- `guided_tour/`: the lessons and the points in each run that they explain

`main.js` wires these together. The UI makes no requests to other hosts and only ever displays trace contents as text.
"""
