"""A client of mosaik-gateway(1), for Python 3.11 or later. mosaik-clients(7) is its manual.

    client = Client(["http://a:6680", "http://b:6680"], token)
    client.call("map/conf/put", key="motd", value="hello")

Threads may share a Client. It logs retries and failed jobs to the logger "mosaik".
"""
import base64
import contextlib
import http.client
import json
import logging
import math
import random
import selectors
import socket
import threading
import time
import types
import urllib.parse
import uuid
from collections.abc import Awaitable, Callable, Iterator, Sequence
from typing import Any

__all__ = ["Client", "Entries", "Error", "Lease", "Reject"]

Members = dict[str, Any]

# Reads, and the verbs of leases. A lease whose response is lost expires.
_REPEATABLE = frozenset("get has ttl len ls keys values index-of min max info read mark groups failed result "
                        "claim acquire renew ack fail release".split())
# Times are in seconds.
_ANSWER_TIME = 15  # beyond a request's `wait`; an idle watch sends a line every 10 s
_IDLE_MAX = 30  # the gateway closes an idle connection after 60 s
_WAIT_MAX = 600
_CLAIM_WAIT = 2  # stop() lets a claim finish, because a lost response costs the job an attempt
_LOCK_WAIT = 30
_RENEW_PAUSE = 0.1  # at least, between renewals

_log = logging.getLogger("mosaik")


class Error(Exception):
    """A failed request. `applied` is "unknown" if a write may have taken effect, and otherwise "no"."""

    def __init__(self, problem: Members) -> None:
        super().__init__(problem)
        self.status: int = problem["status"]  # 0: no gateway has answered
        self.error: str = problem["error"]
        self.applied: str = problem.get("applied", "no")
        self.problem = problem
        self._is_transient = self.status in (0, 503, 504)

    def __str__(self) -> str:
        return f"{self.error}: {self.problem['detail']}"


class Reject(Exception):
    """Raised by a handler to mark its job as failed, without further attempts."""


class Entries(dict[Any, Any]):
    """A copy of a map. `changed` has the keys that the last update has written or removed."""
    changed: set[Any]


class Lease(Members):
    """A claimed job or record, or a held lock, with the members of the gateway's response."""

    def __init__(self, members: Members, sent: float) -> None:
        super().__init__(members)
        self._until: float = sent + members["valid_ms"] / 1000
        self._ended = threading.Event()

    @property
    def lost(self) -> bool:
        """Whether the lease has ended. Another holder may then exist, so stop the work."""
        if time.monotonic() >= self._until:
            self._ended.set()
        return self._ended.is_set()

    def wait(self, seconds: float = math.inf) -> bool:
        """Sleeps until the lease is lost, but at most this long. Returns `lost`."""
        end = time.monotonic() + seconds
        while not self.lost and time.monotonic() < end:
            self._ended.wait(min(end, self._until) - time.monotonic())
        return self.lost


def _is_transient(error: Error) -> bool:
    return error._is_transient


def _lost(store: str) -> Error:
    return Error({"status": 410, "error": "lost", "detail": f"the lease of {store} has ended"})


def _pause(error: Error, failures: int) -> None:
    _log.warning("%s; retrying", error)
    time.sleep(random.uniform(0.5, 1) * min(1, 0.02 * 2 ** min(failures, 6)))


def _to_text(value: object) -> str | bytes:
    return value if isinstance(value, str | bytes) else json.dumps(value, separators=(",", ":"))


def _to_base64(value: str | bytes) -> str:
    return base64.b64encode(value.encode() if isinstance(value, str) else value).decode()


def _encode(members: Members) -> Members:
    """Bytes go into the member NAME_b64. The names `as_` and `from_` lose their underscore."""
    encoded: Members = {}
    for name, value in members.items():
        name = name.removesuffix("_")
        if isinstance(value, bytes):
            encoded[name + "_b64"] = _to_base64(value)
        elif isinstance(value, list) and any(isinstance(item, bytes) for item in value):
            encoded[name + "_b64"] = [_to_base64(item) for item in value]
        else:
            encoded[name] = [_encode(step) for step in value] if name == "steps" else value
    return encoded


def _decode(answer: Any) -> Any:
    """The reverse of _encode. It leaves the content of JSON values alone."""
    if isinstance(answer, list):
        return [_decode(item) for item in answer]
    decoded: Members = {}
    for name, value in answer.items():
        if name.endswith("_b64"):
            decoded[name.removesuffix("_b64")] = base64.b64decode(value)
        else:
            decoded[name] = _decode(value) if name == "found" else value
    return decoded


def _apply(changes: list[Members], entries: Entries) -> Entries:
    entries.changed = set()
    for change in changes:
        if change["op"] == "put":
            entries[change["key"]] = change["value"]
            entries.changed.add(change["key"])
        elif change["op"] == "remove":
            entries.pop(change["key"], None)
            entries.changed.add(change["key"])
        elif change["op"] in ("clear", "reset"):
            entries.changed.update(entries)
            entries.clear()
    return entries


def _has_closed(connection: http.client.HTTPConnection) -> bool:
    with selectors.DefaultSelector() as selector:
        selector.register(connection.sock, selectors.EVENT_READ)
        return bool(selector.select(0))


def _interrupt(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


class _Gateway:
    """One gateway, and the idle connections to it."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.url = urllib.parse.urlsplit(address if "://" in address else "http://localhost")
        self.idle: list[tuple[http.client.HTTPConnection, float]] = []
        if self.url.scheme not in ("http", "https") or "/" not in address:
            raise ValueError(f"{address!r} is neither an HTTP URL nor a path with a slash")

    def connect(self, timeout: float) -> http.client.HTTPConnection:
        with contextlib.suppress(IndexError):
            while True:
                connection, since = self.idle.pop()
                if time.monotonic() - since < _IDLE_MAX and not _has_closed(connection):
                    return connection
                connection.close()
        kind = http.client.HTTPSConnection if self.url.scheme == "https" else http.client.HTTPConnection
        connection = kind(self.url.netloc, timeout=min(timeout, _ANSWER_TIME))
        if "://" in self.address:
            connection.connect()
            return connection
        with socket.socket(socket.AF_UNIX) as local:
            local.settimeout(timeout)
            local.connect(self.address)
            connection.sock = local.dup()
        return connection


class Client:
    """gateways: URLs, or paths of Unix sockets. retry_for: the seconds for which a call is repeated."""

    def __init__(self, gateways: str | Sequence[str], token: str | None = None, retry_for: float = 60) -> None:
        self._gateways = [_Gateway(address) for address in (gateways.split(",") if isinstance(gateways, str) else gateways)]
        self._current = random.randrange(len(self._gateways))
        self._headers = {"Accept": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
        self._retry_for = retry_for
        self._waiting: set[socket.socket] = set()  # of watches and of waits for a lock
        self._refusing: set[int] = set()  # the gateways that have answered 401 since the last success
        self.stopped = False

    def call(self, route: str, members: Members | None = None, /, *, idempotent: bool = False, **more: Any) -> Any:
        """Sends KIND/NAME/VERB, and returns its JSON response. A write that may have taken effect is repeated only if it is
        `idempotent`, or if the gateway recognises the repetition."""
        verb, members = route.rpartition("/")[2], (members or {}) | more
        is_numbered = verb == "append" and any(members.get(name) is not None for name in ("id", "id_by", "number_by", "after"))
        may_repeat = idempotent or is_numbered or verb in _REPEATABLE
        end, is_uncertain, failures = time.monotonic() + self._retry_for, False, 0
        while True:
            try:
                return self._request(route, members)
            except Error as error:
                is_uncertain |= error.applied == "unknown"
                error.applied = "unknown" if is_uncertain else "no"
                is_unfinished = error.status == 504 and verb in ("result", "pause")
                if not _is_transient(error) or is_unfinished or (is_uncertain and not may_repeat) or time.monotonic() >= end:
                    raise
                _pause(error, failures := failures + 1)

    def publish(self, stream: str, data: object, id: str | int | None = None) -> Members:
        """Appends a string, bytes, or any other value as JSON. The stream stores each id once; the default is random."""
        if not isinstance(id, str | int | None):  # other values can differ and still have the same text
            raise TypeError("id must be a string or an integer")
        answer: Members = self.call(f"stream/{stream}/append", data=_to_text(data), id=str(uuid.uuid4() if id is None else id))
        return answer

    def work(self, name: str, handler: Callable[[Lease], object], /, *, group: str | None = None, ttl: float = 10,
             **members: Any) -> None:
        """Calls the handler for each job of a queue, or with `group` for each record of a stream, until stop().
        Its return value is a job's result, and an exception fails the attempt. members: further ones for `claim`."""
        store = f"pqueue/{name}" if group is None else f"stream/{name}"
        claim = members | {"wait": _CLAIM_WAIT, "ttl": ttl} | ({} if group is None else {"as": group})
        failures = 0
        if "count" in claim:
            raise TypeError("work() takes no count; run it in several threads")
        while not self.stopped:
            try:
                job = self._lease(store, "claim", claim)
            except Error as error:
                if error.error not in ("not-found", "lost") and not _is_transient(error):
                    raise
                if _is_transient(error):
                    _pause(error, failures := failures + 1)
                continue
            failures = 0
            with self._renewing(store, job, ttl):
                self._run(store, job, handler)

    def watch(self, name: str, /, **members: Any) -> Iterator[Entries]:
        """Yields a copy of the map, and the same object after each write, until stop(). members: `key` or `prefix`."""
        entries, cursor, failures = Entries(), None, 0
        while not self.stopped:
            pending: list[Members] = [] if cursor else [{"op": "reset"}]
            try:
                for line in self._lines(f"map/{name}/watch", members | {"initial": True, "cursor": cursor}):
                    pending += [] if line["op"] == "ready" else [line]
                    if line["op"] == "ready" or line.get("last"):
                        cursor, failures = line["cursor"], 0
                        if pending:
                            yield _apply(pending, entries)
                        pending = []
            except Error as error:
                if not _is_transient(error):
                    raise
                if not self.stopped:
                    _pause(error, failures := failures + 1)

    @contextlib.contextmanager
    def lock(self, name: str, /, *, wait: float = math.inf, ttl: float = 10) -> Iterator[Lease]:
        """Holds the lock during a `with` block. Raises Error after `wait` seconds, or with the word `stopped` after stop()."""
        end, failures = time.monotonic() + wait, 0
        while True:
            try:
                members = {"wait": round(max(0, min(_LOCK_WAIT, end - time.monotonic())), 3), "ttl": ttl}
                lease = self._lease(f"lock/{name}", "acquire", members)
                break
            except Error as error:
                if self.stopped:
                    raise Error({"status": 0, "error": "stopped", "detail": "the client was stopped"}) from None
                if (error.error not in ("held", "lost") and not _is_transient(error)) or time.monotonic() >= end:
                    raise
                if _is_transient(error):
                    _pause(error, failures := failures + 1)
        try:
            with self._renewing(f"lock/{name}", lease, ttl):
                yield lease
        finally:
            self._finish(f"lock/{name}/release", lease)

    def stop(self) -> None:
        """Ends watches and waits for locks, and makes work() return after its current job. A signal handler may call it."""
        self.stopped = True
        for connection in self._waiting.copy():
            _interrupt(connection)

    def _lease(self, store: str, verb: str, members: Members) -> Lease:
        """Requests a lease. If it has expired on arrival, as after a freeze of this process, raises `lost`."""
        if not isinstance(members["ttl"], int | float):
            raise TypeError("ttl must be a number of seconds")
        sent = time.monotonic()
        lease = Lease(self._request(f"{store}/{verb}", members), sent)
        if lease.lost:
            _log.warning("%s: the lease has expired before its use", store)
            self._finish(f"{store}/release", lease)
            raise _lost(store)
        return lease

    def _run(self, store: str, job: Lease, handler: Callable[[Lease], object]) -> None:
        is_deferred = False
        try:
            result = handler(job)
            if is_deferred := isinstance(result, Awaitable | types.GeneratorType | types.AsyncGeneratorType):
                raise TypeError(f"the handler must finish its work, but has returned {result!r}; use asyncio.run() in it")
            if job.lost:  # the handler may have stopped early, and after an election the store would accept an ack
                raise _lost(store)
            has_result = result is not None and store.startswith("pqueue/")
            refusal = self._finish(f"{store}/ack", job, **({"result": _to_text(result)} if has_result else {}))
            if refusal and refusal.status in (400, 413):  # the result is too large
                raise refusal
        except BaseException as error:
            if is_deferred or not isinstance(error, Exception):
                self._finish(f"{store}/release", job)
                raise
            _log.exception("%s: the handler has failed", store)
            text = f"{type(error).__name__}: {error}".encode(errors="replace")[:256].decode(errors="ignore")
            refusal = self._finish(f"{store}/fail", job, error=text, reject=isinstance(error, Reject))
        if refusal and refusal.status == 410:  # a replaced job blocks its key until it is released
            self._finish(f"{store}/release", job)

    def _finish(self, route: str, lease: Lease, **members: Any) -> Error | None:
        """Returns a failure without raising it, because the lease then expires."""
        try:
            self.call(route, lease=lease["lease"], **members)
            return None
        except Error as error:
            # After a lost response, the first attempt has probably ended the lease.
            if error.status != 410 or (error.applied == "no" and not route.endswith("/release")):
                _log.warning("%s: %s", route, error)
            return error

    @contextlib.contextmanager
    def _renewing(self, store: str, lease: Lease, ttl: float) -> Iterator[None]:
        threading.Thread(target=self._renew, args=(store, lease, ttl), daemon=True).start()
        try:
            yield
        finally:
            lease._ended.set()

    def _renew(self, store: str, lease: Lease, ttl: float) -> None:
        failures = 0
        while not lease.wait(0 if failures else max(_RENEW_PAUSE, lease._until - time.monotonic() - ttl * 2 / 3)):
            try:
                sent = time.monotonic()
                # The short timeout leaves time for another gateway.
                renewed = self._request(f"{store}/renew", {"lease": lease["lease"]}, ttl / 4)
                lease["lease"], lease._until, failures = renewed["lease"], sent + renewed["valid_ms"] / 1000, 0
            except Error as error:
                if _is_transient(error):
                    _pause(error, failures := failures + 1)
                else:
                    lease._ended.set()

    def _request(self, route: str, members: Members, timeout: float | None = None) -> Any:
        with self._exchange(route, members, timeout) as response:
            return _decode(json.loads(response.read()))

    def _lines(self, route: str, members: Members) -> Iterator[Members]:
        with self._exchange(route, members, None) as response:
            while text := response.readline():
                line = _decode(json.loads(text))
                if "error" in line:
                    raise Error(line)
                yield line
            raise ConnectionError("the watch has ended")

    @contextlib.contextmanager
    def _exchange(self, route: str, members: Members, timeout: float | None) -> Iterator[http.client.HTTPResponse]:
        """One attempt at the current gateway. Every failure is an Error, and a transient one selects the next gateway."""
        kind, _, rest = route.partition("/")
        name, _, verb = rest.rpartition("/")
        body = json.dumps(_encode(members))
        wait = members.get("wait") or 0
        timeout = timeout or _ANSWER_TIME + (_WAIT_MAX if isinstance(wait, str) else wait)
        number, connection = self._current, None
        gateway = self._gateways[number]
        path = f"{gateway.url.path.rstrip('/')}/v1/{kind}/{urllib.parse.quote(name, safe='')}/{verb}"
        try:
            with contextlib.ExitStack() as cleanup:
                connection = cleanup.enter_context(contextlib.closing(gateway.connect(timeout)))
                connection.sock.settimeout(timeout)
                if verb in ("watch", "acquire"):
                    self._waiting.add(connection.sock)
                    cleanup.callback(self._waiting.discard, connection.sock)
                    if self.stopped:
                        raise ConnectionError("the client was stopped")
                connection.request("POST", path, body.encode(), self._headers)
                response = connection.getresponse()
                if response.status == 200:
                    self._refusing.clear()
                    yield response
                elif response.headers.get_content_type() == "application/problem+json":
                    raise Error(_decode(json.loads(response.read())))
                elif response.status < 500:
                    raise Error({"status": response.status, "error": "http", "detail": f"{gateway.address}: {response.reason}"})
                else:
                    raise ConnectionError(f"a proxy has answered with status {response.status}")
                self._waiting.discard(connection.sock)
                if connection.sock:
                    cleanup.pop_all()
                    gateway.idle.append((connection, time.monotonic()))
        except Error as error:
            if error.status == 401:  # during a rotation, another gateway may know the token
                self._refusing.add(number)
                error._is_transient = len(self._refusing) < len(self._gateways)
                if not error._is_transient:
                    self._refusing.clear()
            if _is_transient(error):
                self._current = (number + 1) % len(self._gateways)
            raise
        except (OSError, http.client.HTTPException, json.JSONDecodeError, UnicodeDecodeError) as error:
            self._current = (number + 1) % len(self._gateways)
            raise Error({"status": 0, "error": "no-answer", "detail": f"{gateway.address}: {error!r}",
                         "applied": "unknown" if connection else "no"}) from error
