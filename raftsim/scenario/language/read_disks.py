"""Parse the `disks` section, which sets the disk model for all servers."""

from typing import Final

from raftsim.scenario.language import schema as schemas
from raftsim.scenario.language.schema import enum_of
from raftsim.scenario.language.yaml_fields import Field
from raftsim.scenario.model.scenario_model import Disks
from raftsim.sim.disk import BYTES, FORMS, RECORDS, DiskModel, Form

DISK_KEYS: Final = {"sync": schemas.DURATIONS, "save": schemas.DURATIONS, "form": enum_of(FORMS)}


def disks(field: Field) -> Disks:
    block = field.block("'disks'", DISK_KEYS)
    defaults = DiskModel()
    sync = block.get("sync", Field.durations, (defaults.sync_min_s, defaults.sync_max_s))
    save = block.get("save", Field.durations, (defaults.save_min_s, defaults.save_max_s))
    form: Form = BYTES if block.get("form", lambda value: value.choice(FORMS), RECORDS) == BYTES else RECORDS
    return Disks(DiskModel(*sync, *save, form), tuple(block.entries))
