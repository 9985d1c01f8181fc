"""Store finished trials, so that the tests can replay their observations without servers.

Usage: python -m tests.trials.outages.recordings TRIAL_DIRECTORY...
"""

import gzip
import json
import sys
from dataclasses import asdict, replace
from pathlib import Path

from raftsim.ops.why.diagnosis import diagnose
from raftsim.ops.why.report import diagnosis_json
from tests.products.survey_json import load_survey
from tests.trials.cluster import Json
from tests.trials.isolation import RECORD_FILE
from tests.trials.outages.record import Answer, Record, survey_path

RECORDINGS = Path(__file__).with_name("recorded")


def read_trial(directory: Path) -> Json:
    """Return a trial's truth and observations, without the answers that raftsim gave at the time."""
    document = json.loads((directory / RECORD_FILE).read_text())
    record = Record.from_json(document)
    questions = [Answer(answer.vantage, answer.queried, None) for answer in record.answers]
    surveys = {answer.vantage: json.loads(survey_path(directory, answer.vantage).read_text()) for answer in questions}
    return asdict(replace(record, answers=questions)) | {"seed": document["seed"], "surveys": surveys}


def store(recording: Json) -> Path:
    faults = "+".join(recording["victims"]) or "healthy"
    path = RECORDINGS / f"{recording['cluster']['product']}-{faults}-{recording['seed']}.json.gz"
    path.write_bytes(gzip.compress(json.dumps(recording).encode(), mtime=0))
    return path


def load(path: Path) -> Json:
    return json.loads(gzip.decompress(path.read_bytes()))


def replay(recording: Json) -> Json:
    """Return the trial's record with the answers that the current rules give."""
    record = Record.from_json(recording)
    answers = []
    for question in record.answers:
        survey = load_survey(json.dumps(recording["surveys"][question.vantage]))
        first_address = survey.rounds[0].observations[0].address
        answers.append(replace(question, document=diagnosis_json(diagnose(survey), first_address, "")))
    return asdict(replace(record, answers=answers))


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        sys.stdout.write(f"{store(read_trial(Path(argument)))}\n")
