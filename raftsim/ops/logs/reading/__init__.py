"""Turn files into parsed log lines, in one pass and with bounded memory.

- `sources.py` walks directories and archives, and decompresses and decodes each file.
- `blocks.py` splits a file into blocks of records. `json_documents.py` and `csv_exports.py` convert exports to JSON
  lines, and `pasted_text.py` repairs the line breaks of pasted logs.
- `selection.py` picks the records that are worth parsing, because most lines in a large log are routine.
- `parse_line.py` parses a record. It uses `wrappers.py` for prefixes such as journald's, `json_records.py` for JSON,
  `formats.py` for the loggers' text formats, and `timestamps.py`.
- `secrets.py` removes tokens, passwords, and keys from a parsed record.
- `scan.py` runs those steps over a file, and `continuations.py` joins messages that span several lines.
- `product_detection.py` decides which product wrote each line.
- `file_names.py` derives server names from paths.
- `kept_lines.py` collapses repeated lines.
"""
