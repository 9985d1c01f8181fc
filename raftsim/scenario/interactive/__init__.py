"""Clusters that users control manually from the web UI.

The simulated cluster has a controllable clock, time travel, and HTTP ports. It has no thread or event loop, and never
sleeps. It's driven by its caller, which is either a server or a script in a browser.

- `virtual_cluster.py`: the cluster. Each `turn` advances the simulation a little and accepts input between events.
- `pace.py`, `paced_target.py`: the speed of virtual time, and the scenario target that follows it
- `time_travel.py`, `input_log.py`, `replay.py`: going back in time by replaying the recorded input on a new cluster
- `http_ports.py`: a real HTTP port for every simulated server, using the handlers in `http/`
- `repairs.py`: the steps that the web UI's repairs expand to
- `user_steps.py`, `simulated_steps.py`, `live_steps.py`: running a user's steps on a simulated or live cluster
- `recorded_steps.py`, `watched_scenario.py`: recording a user's steps, and those of `-scenario`, as a scenario

A run doesn't depend on its speed. Without external input, it's identical to `raftsim run` with the same seed.
"""
