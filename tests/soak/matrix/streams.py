"""The stream workload: records from a to a plain consumer on b, and jobs from the last host to a consumer group on a."""
import contextlib
import os
import queue
import time

from matrix.flows import PAYLOAD, STALL_SECONDS_MAX, Flow
from matrix.nodes import Nodes, exit_status
from matrix.oracle import Verdict

INTERVAL = 0.1      # seconds between two records
LINGER = 5          # seconds; the default of --linger
JOB = 'read -r record; echo "$record${MOSAIK_AGAIN:+ again}"'


class Stream(Flow):
    def __init__(self, nodes: Nodes, stream: str, source: str, sink: str) -> None:
        super().__init__(nodes, f"{stream} from {source} to {sink}", lambda oracle: oracle.between(source, sink))
        self.stream, self.source, self.sink = stream, source, sink
        self.is_group = stream == "jobs"
        self.received = 0
        self.last_arrival = 0.0
        self.unsent: queue.SimpleQueue[str] = queue.SimpleQueue()
        # With one attempt, a job fails if a replaced connection counts as an attempt, as it does in the previous version.
        retry = ["--retry", "1"] if self.is_group and nodes.cell.old != source else []
        group = ["--as", "workers", "-P", "32", "--", "sh", "-c", JOB] if self.is_group else []
        self.consumer = nodes.spawn(sink, stream, ["mosaik-consume", "-e", stream, *group])
        self.producer = nodes.spawn(source, stream, ["mosaik-produce", *retry, stream])
        self.reader = self.in_thread(self.read)

    def write(self) -> None:
        assert self.producer.stdin
        with contextlib.suppress(BrokenPipeError):      # `verify` reports the producer's exit status
            while record := self.unsent.get():
                os.write(self.producer.stdin.fileno(), record.encode())
        self.producer.stdin.close()

    def read(self) -> None:
        assert self.consumer.stdout
        for line in self.consumer.stdout:
            self.receive(*line.split())

    def receive(self, digits: str, payload: str, again: str = "") -> None:
        number = int(digits)
        operation = self.operations[number]
        if payload != PAYLOAD:
            self.violations.append(f"record {number} is damaged")
        if not self.is_group and number != self.received:
            self.violations.append(f"record {number} arrived in place of {self.received}")
        if self.is_group and operation.done and not again:
            self.violations.append(f"job {number} ran twice without the mark")
        if again and self.nodes.cell.is_control:
            self.violations.append(f"job {number} was redelivered")
        if not operation.done:
            operation.done = time.monotonic()
            if operation.done - self.last_arrival > 1:
                self.nodes.note(f"{self.name}: record {number} arrives after {operation.seconds():.2f} s")
            self.last_arrival = operation.done
        self.received = number + 1

    def run(self) -> None:
        self.reader.start()
        self.in_thread(self.write).start()
        while not self.stopping.wait(INTERVAL):
            self.begin()
            self.unsent.put(f"{len(self.operations) - 1} {PAYLOAD}\n")
        self.unsent.put("")

    def verify_never_closed(self) -> None:
        for host, event in ((self.source, "subscriber-started"), (self.sink, "source-started")):
            if (count := self.nodes.log(host, self.stream).count(f" streams: {event} ")) != 1:
                self.violations.append(f"the stream was opened {count} times on {host}")

    def verify(self) -> None:
        has_path = self.after is Verdict.PATH
        deadline = time.monotonic() + (self.stall_seconds_max if has_path else 0) + LINGER + 1
        statuses = {host: exit_status(process, max(0, deadline - time.monotonic()))
                    for host, process in ((self.source, self.producer), (self.sink, self.consumer))}
        if statuses[self.sink] is not None:
            self.reader.join(STALL_SECONDS_MAX)
        if self.nodes.cell.is_control:
            self.verify_never_closed()
        missing = sum(not operation.done for operation in self.operations)
        if has_path and missing:
            self.violations.append(f"{missing} of {len(self.operations)} records are missing")
        for host, status in statuses.items():
            if has_path and status != 0:
                outcome = "does not exit" if status is None else f"exits with {status}"
                self.violations.append(f"{host} {outcome}: {self.nodes.last_log_line(host, self.stream)}")
            if status == 0 and missing:
                self.violations.append(f"{host} reports success, but {missing} records are missing")


def start(nodes: Nodes) -> list[Flow]:
    return [Stream(nodes, "records", "a", "b"), Stream(nodes, "jobs", nodes.cell.hosts[-1], "a")]
