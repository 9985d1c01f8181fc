"""Clusters that users control by hand from the web UI.

The simulated cluster has a controllable clock, time travel, and HTTP ports. It has no thread or event loop, and never
sleeps. Its caller, either a server or a script in a browser, drives it.

- `virtual_cluster.py`: the cluster. Each `turn` advances the simulation a little and accepts input between events.
- `pace.py`, `paced_target.py`: the speed of virtual time, and the scenario target that follows it
- `time_travel.py`, `input_log.py`, `replay.py`: going back in time by replaying the recorded input on a new cluster
- `http_ports.py`, `virtual_agent.py`: a real HTTP port for every simulated server, using the handlers in `http/`
- `user_steps.py`, `simulated_steps.py`, `live_steps.py`: a user's steps, on a simulated cluster or on real servers
- `recorded_steps.py`: the scenario that repeats a user's steps

A run doesn't depend on its speed. Without external input, it's identical to `raftsim run` with the same seed.
"""
