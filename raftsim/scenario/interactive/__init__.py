"""A simulated cluster for users who watch it: with a controllable clock, a way back to its past, and HTTP ports.

It has no thread, no event loop and no sleep of its own. Its caller lets it go on: a server, or a script in a browser.

- `time_travel.py`: the cluster. Each `turn` moves the simulation a little, and takes requests between two events. It
  goes back to a moment of its past, too: a new cluster replays the recorded inputs
- `paced_target.py`: the scenario target whose time passes at a given speed. It records all inputs from outside, each
  with its place in the run
- `simulated_steps.py`: steps that a user takes on the page, and catching a single message

A server passes in the rest:

- `http_ports.py`: a port for every server, with the same code as real ones (`http/`), and the rest of an agent

A run does not depend on its speed: without inputs from outside it is the run that `raftsim run` has with the same seed.
"""
