"""Acquires, renews, and releases the lock on a variable.

The client treats the lock as held for one TTL after it sent the last successful request to acquire or renew it. The
servers wait twice as long, plus a delay, before they grant the lock to another client.
"""

import threading
import time
import uuid
from collections.abc import Callable
from http import HTTPStatus
from typing import Any, Final

from raftsim.api_client.client import ApiError, Client, record
from raftsim.base.errors import Failure

ACQUIRE_EVERY_S: Final = 1.0  # polling interval while another client holds the lock
RETRY_DELAY_S: Final = 1.0  # delay before retrying after an error
RENEWALS: Final = 3  # per TTL

# A renewal response with one of these statuses means that the lock is lost.
_FINAL: Final = (HTTPStatus.NOT_FOUND, HTTPStatus.CONFLICT)


class Lock:
    """The lock on one variable.

    The client generates the lock ID, so it can safely retry an acquisition if the response is lost.
    """

    def __init__(self, client: Client, path: str, ttl_s: float, delay: str, ttl: str) -> None:
        self.id = str(uuid.uuid4())
        self.index = 0  # The variable's modify index at acquisition. It increases with each new holder.
        self.until = 0.0
        self.lost = ""  # why the lock was lost, or "" if it wasn't
        self.ended = threading.Event()
        self._client = client
        self._path = path
        self._ttl_s = ttl_s
        self._lock_request = {"ID": self.id, "TTL": ttl, "LockDelay": delay}

    def acquire(self, retries: int, notify: Callable[[str], None], *, waits: bool) -> bool:
        """Acquire the lock, and return whether that succeeded.

        If another client holds the lock, wait for it if `waits` is set, and otherwise return False. Raises ApiError on
        a permanent error, or once `retries` consecutive retries have failed.
        """
        failures = 0
        waiting = False
        while True:
            sent_at = time.monotonic()
            try:
                response = record(self._request("lock-acquire", self._lock_request))
            except ApiError as error:
                if error.status == HTTPStatus.CONFLICT:
                    if not waits:
                        return False
                    if not waiting:
                        notify("Another client holds the lock. Waiting for it to be released.")
                    failures = 0
                    waiting = True
                    time.sleep(ACQUIRE_EVERY_S)
                    continue
                failures += 1
                if failures > retries or 0 < error.status < HTTPStatus.INTERNAL_SERVER_ERROR:
                    raise
                time.sleep(RETRY_DELAY_S)
                continue
            # The server may assign a different ID, which renewals must then use.
            self.id = str(record(response.get("Lock")).get("ID"))
            self.index = int(response.get("ModifyIndex", 0))
            self.until = sent_at + self._ttl_s
            return True

    def keep(self) -> None:
        """Renew the lock until `ended` is set or the lock is lost. Run this in a separate thread."""
        delay_s = self._ttl_s / RENEWALS
        while not self.ended.wait(delay_s):
            sent_at = time.monotonic()
            try:
                self._request("lock-renew", {"ID": self.id})
            except (ApiError, Failure) as error:
                if isinstance(error, ApiError) and error.status in _FINAL:
                    self.lost = str(error)
                    return
                delay_s = RETRY_DELAY_S
            else:
                self.until = sent_at + self._ttl_s
                delay_s = self._ttl_s / RENEWALS

    def release(self) -> None:
        """Release the lock. Raises ApiError."""
        self._request("lock-release", {"ID": self.id})

    def _request(self, operation: str, lock: dict[str, str]) -> Any:
        return self._client.write("PUT", f"/v1/var/{self._path}", {"Lock": lock}, **{operation: "true"})
