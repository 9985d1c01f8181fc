"""Store the logs of finished outage trials, so that the tests can grade `raftsim explain` without servers.

Usage: python -m tests.trials.logs.recordings TRIAL_DIRECTORY...
"""

import json
import lzma
import sys
from dataclasses import asdict, replace
from pathlib import Path

from tests.trials.isolation import RECORD_FILE
from tests.trials.logs.outage import Outage
from tests.trials.outages.record import Record

RECORDINGS = Path(__file__).with_name("recorded")
SUFFIX = ".json.xz"


def store(trial_directory: Path) -> Path:
    outage = Outage.read(trial_directory)
    seed = json.loads((trial_directory / RECORD_FILE).read_text())["seed"]
    faults = "+".join(outage.record.victims) or "healthy"
    path = RECORDINGS / f"{outage.record.cluster.product}-{faults}-{seed}{SUFFIX}"
    document = {"record": asdict(replace(outage.record, answers=[])), "logs": outage.logs}
    path.write_bytes(lzma.compress(json.dumps(document).encode()))
    return path


def load(path: Path) -> Outage:
    document = json.loads(lzma.decompress(path.read_bytes()))
    return Outage(Record.from_json(document["record"]), document["logs"])


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        sys.stdout.write(f"{store(Path(argument))}\n")
