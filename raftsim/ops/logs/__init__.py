"""Explains the logs of real servers of Nomad, Consul, Vault and etcd.

- `messages.toml`: the known messages, and the event that each one is
- `lines.py`: finds these messages in a file, with their times and hosts
- `events.py`: the events of all files in one order, with the names of servers
- `incidents.py`: cuts the events into incidents, and tells how each one ended
- `causes.toml`, `causes.py`: the causes with their words, and the events that prove each one
- `answers.py`: an answer for each incident, as text, as JSON and as a scenario
- `page.py`: the answers on a time line
"""
