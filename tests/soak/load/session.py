"""The state that all threads of a seed share: its processes, event log, counters and first failure."""
import contextlib
import os
import re
import subprocess
import tempfile
import threading
import time
import traceback
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from testbed import SANITIZER_OPTIONS, TIME_FACTOR, Violation, require

PATIENCE = 120 * TIME_FACTOR    # seconds that a command waits for a leader
DEADLINE = 3 * PATIENCE         # seconds for any command or event
WAIT = ("-w", str(PATIENCE))
RETRYABLE = (69, 75, 124)


class Aborted(Exception):
    """The seed has failed in another thread."""


class Command:
    """A client process. Use it in a `with` statement, which kills the process if it still runs."""

    def __init__(self, session: "Session", words: Iterable[object], seconds: float = DEADLINE, **variables: str) -> None:
        self.session = session
        self.words = [str(word) for word in words]
        self.started = time.monotonic()
        self.deadline = self.started + seconds
        self.log = tempfile.TemporaryFile(dir=session.directory)
        self.errors = ""
        self.output = b""
        self.process = session.spawn(self.words, variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self.log,
                                     bufsize=1 << 16)
        assert self.process.stdin and self.process.stdout
        self.stdin, self.stdout = self.process.stdin, self.process.stdout
        session.commands.add(self)

    def __enter__(self) -> "Command":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        self.session.commands.discard(self)
        for file in self.stdin, self.stdout, self.log:
            with contextlib.suppress(BrokenPipeError):
                file.close()

    def __str__(self) -> str:
        return f"'{' '.join(self.words)[:200]}'"

    @property
    def status(self) -> int:
        return self.process.returncode

    @property
    def error_word(self) -> str:
        words = re.findall(r"error\[([a-z-]+)\]", self.errors)
        return words[0] if words else f"status {self.status}"

    def feed(self, chunks: Iterable[bytes]) -> None:
        with contextlib.suppress(BrokenPipeError):
            self.stdin.writelines(chunks)
        with contextlib.suppress(BrokenPipeError):
            self.stdin.close()

    def lines(self) -> Iterator[bytes]:
        return (line[:-1] for line in self.stdout if line.endswith(b"\n"))

    def finish(self, *allowed: int) -> int:
        """Read the remaining output, and return the exit status, which must be 0 or allowed."""
        self.output = self.stdout.read()
        self.process.wait()
        self.session.check()
        self.log.seek(0)
        self.errors = self.log.read().decode(errors="replace").strip()
        if self.status or self.errors:
            self.session.note(f"{self}: status {self.status}: {self.errors[-600:]}")
        require(self.status in (0, *allowed), f"{self} exits with status {self.status}: {self.errors[-600:]}")
        return self.status


class Session:
    def __init__(self, build: Path, directory: Path) -> None:
        self.directory = directory
        self.started = time.monotonic()
        self.lock = threading.RLock()
        self.failed = threading.Event()
        self.failure = ""
        self.running: list[str] = []    # the names of activities
        self.counts: Counter[str] = Counter()
        self.commands: set[Command] = set()
        self.events = open(directory / "events.log", "w", buffering=1)
        self.environment = SANITIZER_OPTIONS | {
            "PATH": f"{build}/bin:{os.environ['PATH']}", "HOME": str(directory), "TMPDIR": str(directory), "LC_ALL": "C",
            "MOSAIK_HOST_CONFIG": "/dev/null", "MOSAIK_SERVICE_DIR": "/nonexistent", "MOSAIK_RUNTIME_DIR": f"{directory}/run",
            "MOSAIK_BIND": "127.0.0.1:0", "MOSAIK_DHT_ROUTERS": "", "MOSAIK_NO_LOCAL": "1",
            "MOSAIK_TEST_RUN": os.environ.get("MOSAIK_TEST_RUN", "")}

    def elapsed(self) -> float:
        return time.monotonic() - self.started

    def note(self, text: str) -> None:
        with self.lock:
            self.events.write(f"{self.elapsed():7.2f} {text}\n")

    def count(self, what: str, amount: int = 1) -> None:
        with self.lock:
            self.counts[what] += amount

    def moment(self) -> str:
        return f"at {self.elapsed():.0f} s during {', '.join(sorted(set(self.running))) or 'no activity'}"

    # ---- failure ----

    def fail(self, reason: str) -> None:
        """Record the first failure, and kill the clients so that no thread remains blocked."""
        with self.lock:
            if not self.failure:
                self.failure = f"{reason}\n  {self.moment()}"
                self.note(f"FAILED: {self.failure}")
            self.failed.set()
        for command in list(self.commands):
            command.process.kill()

    def check(self) -> None:
        if self.failed.is_set():
            raise Aborted

    def guard(self, function: Callable[..., object], *arguments: Any) -> None:
        try:
            function(*arguments)
        except Aborted:
            pass
        except Violation as violation:
            self.fail(str(violation))
        except Exception:
            self.fail(traceback.format_exc())

    def check_deadlines(self) -> None:
        for command in list(self.commands):
            require(time.monotonic() < command.deadline, f"{command} does not finish")

    # ---- threads and waiting ----

    def thread(self, function: Callable[..., object], *arguments: Any) -> threading.Thread:
        thread = threading.Thread(target=self.guard, args=(function, *arguments), daemon=True)
        thread.start()
        return thread

    def parallel(self, tasks: Iterable[Callable[[], object]], width: int) -> None:
        queue = iter(list(tasks))

        def work() -> None:
            for task in queue:
                self.check()
                task()

        for thread in [self.thread(work) for _ in range(width)]:
            thread.join()
        self.check()

    def pause(self, seconds: float) -> None:
        self.failed.wait(seconds)
        self.check()

    def eventually(self, what: str, condition: Callable[[], object], interval: float = 0.5) -> None:
        end = time.monotonic() + DEADLINE
        while not condition():
            require(time.monotonic() < end, f"not within {DEADLINE} s: {what}")
            self.pause(interval)

    # ---- processes ----

    def spawn(self, words: list[str], variables: dict[str, str], **options: Any) -> subprocess.Popen[bytes]:
        self.check()
        return subprocess.Popen(words, env=self.environment | variables, cwd=self.directory, **options)

    def run(self, *words: object, stdin: Iterable[bytes] = (), allowed: Iterable[int] = (), **variables: str) -> Command:
        with Command(self, words, **variables) as command:
            feeder = self.thread(command.feed, stdin)
            command.finish(*allowed)
            feeder.join()
        return command

    def insist(self, *words: object, allowed: tuple[int, ...] = ()) -> Command:
        """Repeat an idempotent command until it has a definite result."""
        attempts: list[Command] = []

        def attempt() -> bool:
            attempts[:] = [self.run(*words, allowed=RETRYABLE + allowed)]
            return attempts[0].status in (0, *allowed)

        self.eventually(f"'{' '.join(map(str, words))}' succeeds", attempt)
        return attempts[0]

    def write(self, *words: object, stdin: Iterable[bytes], allowed: tuple[int, ...] = ()) -> Command:
        """Run a write once. It may be refused, or interrupted by a failover, but it may not use up its waiting time."""
        command = self.run(*words, *WAIT, stdin=stdin, allowed=RETRYABLE + allowed)
        if command.status in RETRYABLE:
            self.count(f"unconfirmed ({command.error_word})")
            require(time.monotonic() < command.started + PATIENCE, f"{command} does not finish: {command.errors[-600:]}")
        return command
