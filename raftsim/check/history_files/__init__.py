"""Readers for the history files that Jepsen, Knossos, Maelstrom, and Porcupine users write.

A field that could change the meaning of a history is either honored or rejected. Only fields that are known to be
harmless, or that the user names, are ignored without a warning.

- `read_history.py` detects the format and runs the readers.
- `edn_parser.py`, `json_parser.py`, and `jepsen_text.py` split a file into records, using the values in `forms.py`.
- `jepsen_reader.py` and `porcupine_reader.py` turn records into calls. `jepsen_events.py` pairs Jepsen's events.
- `custom_fields.py` sorts out the fields that a Jepsen test adds.
- `history.py` has the shared types, and turns calls into operations for the checker.
"""
