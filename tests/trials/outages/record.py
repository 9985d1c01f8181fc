"""Everything that the grader needs to know about one trial. Servers are identified by their index."""

from dataclasses import dataclass, field
from pathlib import Path

from tests.trials.cluster import Json
from tests.trials.cluster_spec import ClusterSpec
from tests.trials.truth import Truth


@dataclass(frozen=True)
class ServerState:
    ids: list[str]
    ips: list[str]
    running: bool = True
    sealed: bool = False


@dataclass(frozen=True)
class Repair:
    """The result of running a command that `raftsim why` printed."""

    command: str
    worked: bool
    output: str = ""


@dataclass(frozen=True)
class Answer:
    vantage: str  # "one" or "all"
    queried: list[int]
    document: Json | None  # None if the output wasn't a JSON object.
    error: str = ""
    repairs: list[Repair] = field(default_factory=list)


@dataclass(frozen=True)
class Record:
    cluster: ClusterSpec
    victims: dict[str, list[int]]  # By fault name.
    original_leader: int
    servers: list[ServerState]
    before: Truth
    after: Truth
    answers: list[Answer]
    faults_started: str = ""  # In UTC, like the server logs.
    log_lines_before_faults: dict[str, int] = field(default_factory=dict)  # By filename.

    @classmethod
    def from_json(cls, document: Json) -> Record:
        """Invert `dataclasses.asdict`, ignoring the keys that the runner adds."""
        return cls(
            cluster=ClusterSpec(**document["cluster"]),
            victims=document["victims"],
            original_leader=document["original_leader"],
            servers=[ServerState(**server) for server in document["servers"]],
            before=Truth.from_json(document["before"]),
            after=Truth.from_json(document["after"]),
            answers=[
                Answer(**answer | {"repairs": [Repair(**repair) for repair in answer["repairs"]]})
                for answer in document["answers"]
            ],
            faults_started=document["faults_started"],
            log_lines_before_faults=document["log_lines_before_faults"],
        )

    def faults_of(self, server: int) -> list[str]:
        return [name for name, victims in self.victims.items() if server in victims]

    def find_server(self, reference: str) -> int | None:
        """Return the server with this real ID or address. A display name doesn't identify a server."""
        host, colon, _port = reference.rpartition("/")[2].partition(":")
        for index, server in enumerate(self.servers):
            if reference in server.ids or (colon and host in server.ips):
                return index
        return None


def survey_path(trial_directory: Path, vantage: str) -> Path:
    """Return the file in which `raftsim why` saves its observations."""
    return trial_directory / f"survey-from-{vantage}.json"
