"""The full-screen dashboard of `raftsim demo` and `raftsim ui -attach`.

- `app.py`: the main loop, which reads keys and draws frames
- `full_screen.py` and `keyboard.py`: take over the terminal, always restore it, and decode its input
- `cluster_feed.py` and `cluster_view.py`: poll the cluster in the background, and derive what to show
- `actions.py` and `action_runner.py`: what each key does, and the threads that do it
- `write_check.py`: detects the loss of an acknowledged write
- `shell_commands.py`: the equivalent commands, ready to paste
- `advice.py`: the status line and the suggested next step
- `layout.py`, `panels.py`, `server_table.py`, and `drawing.py`: turn a `Frame` into lines of text

Only the main thread uses the terminal, and it never waits for a server.
"""
