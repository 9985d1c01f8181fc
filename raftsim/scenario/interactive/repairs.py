"""The web UI's repairs, which expand to ordinary scenario steps so that they can be recorded.

- `{"repair": "faults"}` clears every fault and ends every hold.
- `{"repair": "all"}` also starts the members that are down. Unlike `clear_faults`, it leaves removed servers down.
- `{"recover": "n1"}` forces a recovery from n1's log. Only simulated clusters support it, because it keeps no backup.
"""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from raftsim.faults.kinds.processes import Outage, Pause
from raftsim.faults.table import FaultTable, Repair
from raftsim.scenario.language.write_faults import repair_step
from raftsim.scenario.language.yaml_output import Step
from raftsim.scenario.steps.run_context import RunContext
from raftsim.server.committed_configurations import votes_of

REPAIR: Final = "repair"
RECOVER: Final = "recover"
_RETRY: Final = {"retry": "30s"}  # The survivor has to elect itself, and a new member has to catch up.


def fault_repairs(table: FaultTable[Any], holds: Iterable[str]) -> list[Step]:
    """Return the steps that clear every fault and end the `holds`. Servers that are down stay down."""
    faults = [row.fault for row in table.rows if not isinstance(row.fault, Outage)]
    faults.sort(key=lambda fault: isinstance(fault, Pause))  # Repair a server before it resumes.
    steps = [repair_step(Repair(fault.family, fault.location)) for fault in faults]
    unique = {json.dumps(step): step for step in steps}
    return [*unique.values(), *({"deliver": name} for name in holds)]


def member_votes(context: RunContext) -> dict[str, bool]:
    """Return whether each member is a voter. Before any configuration has committed, every server is one."""
    newest = context.view().server_groups.configurations.newest()
    if newest is None:
        return dict.fromkeys(context.target.names, True)
    votes = votes_of(newest)
    return {name: votes[id] for name, id in context.target.ids.items() if id in votes}


def recovery_steps(survivor: str, members: Mapping[str, bool], is_up: Callable[[str], bool]) -> Iterator[Step]:
    """Yield the steps that make `survivor` the only member, and then add the other members back with empty disks."""
    others = [name for name in members if name != survivor]
    yield from ({"crash": name} for name in (*others, survivor) if is_up(name))
    yield {"peers_json": {"node": survivor, "voters": [survivor]}}
    yield {"restart": survivor}
    for name in others:
        yield {"wipe": name}
        yield {"restart": name}
        yield {"change": {name: "non-voter"}, **_RETRY}
        if members[name]:
            yield {"promote": name, **_RETRY}
