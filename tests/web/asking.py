"""Send HTTP requests to the web UI's server."""

import json
from contextlib import closing
from email.message import Message
from http.client import HTTPConnection
from typing import NamedTuple
from urllib.parse import urlsplit

TIMEOUT_S = 60


class Answer(NamedTuple):
    status: int
    headers: Message
    body: bytes


def ask(address: str, path: str, method: str = "GET", body: str | None = None, **headers: str) -> Answer:
    with closing(HTTPConnection(urlsplit(address).netloc, timeout=TIMEOUT_S)) as connection:
        connection.request(method, path, body, headers={"Connection": "close", **headers})
        with connection.getresponse() as answer:
            return Answer(answer.status, answer.headers, answer.read())


def error_of(answer: Answer) -> str:
    """Return the error message of a failed action. The server reports it as JSON, with status 200."""
    assert answer.status == 200
    return json.loads(answer.body)["error"]
