"""The command-line interface: parses arguments, calls the other packages, and prints the results.

`main.py` runs a command line, `command_tree.py` lists the commands, and `commands/` has one module per command.
`process_setup.py` selects the compiled build before a command is imported, so the command tree must not import any
compiled module.

`arguments/` and `printing/` contain the parsing and output code that commands share. `dashboard/` is the full-screen
view of a local cluster, which `commands/attach.py` opens. `scenario_runs.py`, `parallel_runs.py`, and
`swarm_plan_runs.py` execute `raftsim run`.
`guidance/` suggests the next step after an error. `page/` is here because it runs commands for the web UI.

Commands follow these rules:

- Only `text_encoding.py` chooses stdout's encoding, so commands simply print their JSON.
- Commands and agents print through the streams in `base/terminal_escaping.py`, so printers don't need to escape text.
  Colors, cursor movement, and exact data use `styled`, `redraw`, and `data_output` in `printing/terminal.py`. The
  dashboard bypasses the streams, and replaces unprintable characters as it draws.
"""
