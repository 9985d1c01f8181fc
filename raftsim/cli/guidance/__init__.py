"""Points users to the next step after a command fails. These modules aren't imported until they're needed.

- `suggestions.py`: finds the commands that an unrecognized command line was meant to run
- `vocabulary.py`: synonyms, and the phrases that users know from other tools
- `complete_command.py`: carries the user's arguments over to a suggested command
- `no_server.py`: explains how to reach or start a local cluster when no server responds
"""
