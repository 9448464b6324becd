"""Check the delivery guarantees against the observations of one round.

1. Every record is accounted for.     3. A graceful stop is free.     5. A consumer group is a durable subscription.
2. Status 0 means finished.           4. Redelivery is marked.        6. A full disk is temporary.
7. In an ordered group, a record starts only after every earlier record of its key has finished.

The events check guarantee 6 and hangs while they wait. One defect can violate several guarantees.
"""
import os
import re

from observations import SLACK
from world import SOURCE

# The second wording of each is that of versions before record accounting.
LOST = re.compile(r"error\[.*?\]: (\d+) records (?:were lost|were taken by nobody)")
UNPROCESSED = re.compile(r"error\[.*?\]: (\d+) records are unprocessed|nobody came for (\d+) records")
KEPT = re.compile(r"error\[failed\]: (\d+) records have failed, and are kept")
DROPPED = re.compile(r"record \d+ is dropped")
ANY_COUNT = re.compile(r"(\d+) records(?! are unprocessed| wait for| are held for)")
MISSED = re.compile(r"error\[missed\]: (\d+) consumers")
GAP = re.compile(r"warning: .*records .*were missed")
INFINITY = float("inf")
STOP_TIMEOUT = 1.8      # seconds; a program that takes longer after a signal has given up waiting, which it does after 2 s
PIPE_ACK_DELAY = 5      # seconds that a consumer may take to notice that its pipe was read
PLAIN_ABSENCE = 20      # seconds; beside groups, the offset of plain consumers is kept for 30 s


def count(pattern, processes):
    return sum(int(found[found.lastindex]) for process in processes for message in process.messages
               if (found := pattern.search(message)))


def names(records):
    return f"{len(records)} records ({', '.join(record.token for record in records[:4])}{', ...' if records[4:] else ''})"


def stop_time(process):
    """When a signal or --timeout stopped the process, or None."""
    if process.status == 124:
        return min(process.deadline or INFINITY, process.signalled or INFINITY, process.exited)
    return process.signalled


def stopped_abruptly(process):
    """Whether the process exited without waiting for the work in flight."""
    if process.running:
        return False
    return process.killed or process.status == 124 or process.exited - (process.signalled or INFINITY) > STOP_TIMEOUT


def had_enough(process):
    """Whether a consumer may have left by --count, --for, --idle, --end, --to or a closed pipe."""
    return not process.running and (process.broken == "closed" or (
        process.limited and process.deadline is None and not process.broken))


class Path:
    """The way of one history's records to one reader, directly or through the collector."""

    def __init__(self, world, seen, history, reader):
        self.seen, self.history, self.reader = seen, history, reader
        self.name = f"{history.server.name} to {reader.name}"
        self.direct = reader.stream == history.server.stream
        self.servers = [history.server] + ([] if self.direct else [world.collector])
        self.last = self.servers[-1]
        self.attempts = reader.attempts or self.last.retry
        self.runs = history.runs + [p for p in seen.processes if not self.direct and p.role is self.last and p.history
                                    and p.purpose in ("run", "drain")]
        self.consumers = [process for process in seen.processes if process.role is reader]
        self.faults = [fault for fault in seen.faults if fault.role in (None, reader, *self.servers)]
        self.deliveries = {record: seen.deliveries[reader][record] for record in history.records
                           if record in seen.deliveries[reader]}
        self.alone = not any(other.stream == reader.stream and other is not reader for other in world.readers) and not (
            world.collector and reader.stream == SOURCE)
        self.connected = min((found[0].time for found in self.deliveries.values()), default=INFINITY)
        self.first_index = {}
        for record in self.deliveries:
            self.first_index.setdefault(record.source, record.index)

    def had(self, *kinds):
        return [fault for fault in self.faults if fault.kind in kinds]

    def wants(self, record):
        return record.in_class_a or not self.reader.filtered

    def too_big(self, record):
        return record.kind == "big" and self.reader.refuses_big

    def is_owed(self, record):
        """Whether the record is known to be at or after the reader's first offset."""
        return self.wants(record) and self.reader not in self.seen.retired and (
            record.offered > self.connected or record.index >= self.first_index.get(record.source, INFINITY)
            or self.is_early_backlog())

    def is_early_backlog(self):
        return self.history.server.preloaded and self.reader in self.seen.early and (self.reader.group or self.alone)

    def is_done(self, record, time=INFINITY):
        return any(delivery.result == "done" and delivery.ended <= time for delivery in self.deliveries.get(record, []))

    def failures(self, record):
        return [delivery for delivery in self.deliveries.get(record, []) if delivery.result == "fail"]

    def crashes(self, record):
        """An upper bound for the attempts that a record lost to crashes and lost links."""
        if not self.reader.command:
            return 0
        # A producer gives records to a dead member until it notices the lost link.
        ends = [process.exited + SLACK for process in self.consumers if process.killed]
        ends += [fault.end + SLACK for fault in self.had("pause", "cut", "overload")] * self.reader.slots
        return sum(end > record.offered for end in ends)

    def may_have_failed(self, record):
        """Whether the record can have reached the retry limit."""
        if not self.reader.group:
            return False
        copies = 1 if self.direct else 1 + sum(stopped_abruptly(run) for run in self.runs)
        room = self.reader.parallel + self.reader.prefetch
        if room > 1 and not self.failures(record) and self.crashes(record) * copies == 1 and not any(
                "--count" in process.arguments for process in self.consumers):
            return self.too_big(record)     # it is retried alone first
        return self.too_big(record) or len(self.failures(record)) + self.crashes(record) * copies >= self.attempts

    def may_skip(self, record):
        """Whether plain consumers may have left the record behind, so that the next one started after it."""
        if self.reader.group:
            return False
        keeps_offset = self.alone and self.reader.slots == 1 and (self.last.data or self.last.keep)
        for process in self.consumers:
            if process.running or keeps_offset:
                continue
            later = [other for other in self.consumers if other.started >= process.exited]
            resumed = min((d.time for found in self.deliveries.values() for d in found if d.process in later), default=INFINITY)
            is_forgotten = not self.alone and (self.last.lossy or resumed - process.exited > PLAIN_ABSENCE)
            if (had_enough(process) or is_forgotten) and (record.offered < resumed or record.source.purpose == "enqueue"):
                return True
        return False

    def risks(self, record, first):
        """Yield (begin, end, margin) of each event that can lose the acknowledgement of a delivery.

        The acknowledgement is at risk if the delivery ended less than `margin` seconds before the event began, or later.
        """
        delay = SLACK + (PIPE_ACK_DELAY if self.reader.pipe else 0)
        if not self.reader.group and self.reader.parallel > 1:
            delay = INFINITY        # a plain consumer acknowledges in order, so one command holds back the later ones
        for fault in self.faults:
            is_reset = fault.kind in ("rewind", "restore")
            yield fault.begin, fault.end + SLACK, INFINITY if is_reset else delay + 1
        for run in self.runs:
            if stop_time(run) is not None and not run.running:
                yield stop_time(run), run.exited, delay + 1 if stopped_abruptly(run) or delay == INFINITY else 0
            elif not run.running and run.status != 0:
                yield run.exited, run.exited, delay
        process = first.process
        if stop_time(process) and self.reader.command and not self.reader.persistent:
            yield stop_time(process), INFINITY, SLACK       # a command that got the signal is not acknowledged
        # Output is acknowledged by batch, so an interrupted write repeats the start of its batch.
        if stopped_abruptly(process) or process.broken or (stop_time(process) and (self.reader.pipe or delay == INFINITY)):
            yield 0, INFINITY, INFINITY

    def is_at_risk(self, record, first, before):
        """Whether an event before the time `before` explains that the result of a delivery was not recorded."""
        if not self.direct and any(record.offered < end for end in self.upstream_risks()):
            return True
        return any(begin < before and record.offered < end and first.ended > begin - margin
                   for begin, end, margin in self.risks(record, first))

    def upstream_risks(self):
        """The ends of the events that can make the collector store a record twice."""
        return [run.exited for run in self.runs if stopped_abruptly(run)] + [
            fault.end + SLACK for fault in self.faults if fault.role is not self.reader]


class Checker:
    def __init__(self, world, seen):
        self.world, self.seen, self.violate = world, seen, seen.violate
        self.paths = {history: [Path(world, seen, history, reader) for reader in world.readers
                                if history.server.stream in (SOURCE, reader.stream)] for history in seen.histories}

    def accepted(self, history):
        """A record of a killed producer with --data counts if it or a later one was sent, because it was synced then."""
        sent = {record.source: record.index for record in history.records
                if any(record in path.deliveries for path in self.paths[history])}
        return [record for record in history.records if record.state == "accepted" or (
            record.state == "unsure" and history.server.data and record.index <= sent.get(record.source, -1)
            and not (record.kind == "big" and history.server.skips_big))]

    def check_statuses(self):
        for process in self.seen.processes:
            if process.running:
                continue
            allowed = {128 + process.signal} if process.signal else set()
            allowed |= {124} if process.deadline else set()
            if process.purpose in ("enqueue", "control"):
                allowed = {0}
            elif process.history:
                allowed |= {0, 65, 69} if process.input and process.input.closing else set()
            else:
                allowed |= {"full": {74}, "closed": {141}, "missing": {127}, None: set()}[process.broken]
                allowed |= {0, 1, 65, 74} if process.limited else set()
                allowed |= {69} if {"--idle", "--for", "--to"} & set(process.arguments) else set()  # a producer is missing
                allowed |= {75} if "--idle" in process.arguments and {"--as", "--reply"} & set(process.arguments) else set()
                if any(GAP.search(message) for message in process.messages):
                    allowed -= {0, 1}
            if process.status not in allowed:
                self.violate(2, f"{process.name} exited with the unexpected status {process.status}")

    def check_accounting(self, path):
        """Guarantees 1, 3 and 5: after the drain, the reader has every record, or there is a valid reason."""
        undelivered = set().union(*(run.undelivered for run in path.runs))
        missing = [record for record in self.accepted(path.history) if path.is_owed(record) and not path.is_done(record)
                   and record.token not in undelivered and not path.may_skip(record)]
        was_killed = any(run.killed for run in path.runs)
        if not path.reader.group:
            missing = [record for record in missing if not path.too_big(record)]
            if path.last.lossy and (was_killed or count(MISSED, path.runs)):
                return
        if was_killed and not path.last.undelivered:
            missing = [record for record in missing if not path.may_have_failed(record)]    # no final count was printed
        # Warnings count only where the guarantees allow a loss without an error.
        warns = not path.reader.group or path.had("full")
        counted = count(ANY_COUNT if warns else LOST, path.runs)
        # Every run counts the failed records of earlier runs again.
        counted += sum(max((count(KEPT, [run]) for run in path.runs if run.role is server), default=0)
                       for server in path.servers)
        if len(missing) > counted and not (warns and (was_killed or any(server.quiet for server in path.servers))):
            self.violate(1, f"{path.name}: {names(missing)} are missing, and messages count {counted}")
        missing = [record for record in missing if not self.may_be_lost(path, record)]
        if missing and path.reader.group and path.history.server.data:
            self.violate(5, f"{path.name}: the group never received {names(missing)} from --data")
        if missing and not path.faults and not any(process.killed for process in path.runs + path.consumers):
            self.violate(3, f"{path.name}: {names(missing)} were lost without any fault")

    def may_be_lost(self, path, record):
        """Whether the guarantees allow the loss of the record, provided that a message counts it."""
        server, source = path.history.server, record.source
        if path.may_have_failed(record) and not path.last.undelivered:
            return True
        if not server.data and (not source.attended or server.lossy):
            return True
        if path.had("full") and not path.alone:
            return True
        was_sent = any(record in other.deliveries for other in self.paths[path.history])
        if server.data and not was_sent and (stopped_abruptly(source) or path.had("full")) and count(LOST, [source]):
            return True     # read, but not synced
        return not path.reader.group and (path.reader.slots > 1 or path.last.lossy or any(map(had_enough, path.consumers))
                                          and not (path.alone and path.last.data))

    def check_exit(self, history, run):
        """Guarantee 2: a producer's status and messages cover the records that it left unfinished."""
        reported = count(LOST, [run]) + count(UNPROCESSED, [run]) + count(KEPT, [run])
        if history.server.data and any(DROPPED.search(message) for message in run.messages):
            self.violate(5, f"{run.name} dropped a failed record from --data")
        if run.status == 0 and (reported or count(MISSED, [run])):
            self.violate(2, f"{run.name} reported unfinished records, but exited with status 0")
        if run.purpose == "drain" and count(UNPROCESSED, [run]):
            self.violate(2, f"{run.name} left records unprocessed although all readers were connected")
        paths, earlier = self.paths[history], history.runs[:history.runs.index(run)]
        if any(not path.direct for path in paths) and run.purpose != "preload":
            return          # the collector's acknowledgements are not visible
        records = [record for record in self.accepted(history) if record.token not in run.undelivered
                   and (record.source is run or record.source.exited <= run.started)]
        if history.server.data:
            records = [record for record in records if not any(path.is_done(record, run.exited) for path in paths)]
        if any(other.killed for other in earlier):
            records = [record for record in records if not any(path.may_have_failed(record) for path in paths)]
        left = records if run.purpose == "preload" else [
            record for record in records if any(self.is_left(path, record, run) for path in paths)]
        if len(left) > reported + count(LOST, earlier):
            self.violate(2, f"{run.name} exited with status {run.status} and reported {reported}, but left {names(left)}")

    def is_left(self, path, record, run):
        if path.connected > run.exited or not path.is_owed(record) or path.is_done(record, run.exited):
            return False
        if path.reader.group:
            return True
        return not (path.too_big(record) or path.last.lossy or path.may_skip(record)
                    or any(had_enough(process) and process.started < run.exited for process in path.consumers)
                    or any(other.is_done(record, run.exited) for other in self.paths[path.history]))

    def check_false_failure(self, history, run):
        """Guarantee 2: a producer that finished everything exits with status 0."""
        paths = [path for paths in self.paths.values() for path in paths if history.server in path.servers]
        has_reason = history.server.lossy or any(
            path.had("full", "restore") or any(path.too_big(record) or path.may_have_failed(record)
                                               and (not history.server.undelivered or history.server.replies)
                                               for record in path.history.records)
            or (not path.reader.group and (path.reader.slots > 1 or any(process.killed for process in path.consumers)))
            for path in paths)
        if run.attended and run.status != 0 and not has_reason:
            self.violate(2, f"{run.name} exited with status {run.status} although no record can have failed")

    def check_gaps(self, path):
        """Guarantees 1 and 2: a plain consumer skips only what a predecessor had, or the producer reports an error."""
        for process in path.consumers:
            received = {record for record, found in path.deliveries.items() if any(d.process is process for d in found)}
            spans = {}
            for record in received:
                low, high = spans.get(record.source, (INFINITY, -1))
                spans[record.source] = min(low, record.index), max(high, record.index)
            gap = [record for record in self.accepted(path.history) if record.source in spans and path.wants(record)
                   and spans[record.source][0] < record.index < spans[record.source][1] and record not in received
                   and not any(d.result == "done" and d.process.started < process.started
                               for d in path.deliveries.get(record, []))]
            if path.had("full", "restore") or not gap:
                continue
            if not path.last.lossy and not all(map(path.too_big, gap)):
                self.violate(1, f"{process.name} skipped {names([record for record in gap if not path.too_big(record)])}")
            elif not count(MISSED, path.runs) and not any(run.killed or run.running for run in path.runs):
                self.violate(2, f"{process.name} missed {names(gap)}, and {path.last.name} reported no error")

    def check_first_record(self, path: Path) -> None:
        """Guarantee 1: a reader that ran before the producer gets its first record, or reports a gap."""
        first = next(history for history in self.seen.histories if history.server is path.history.server)
        if path.history is not first or path.reader not in self.seen.early or first.server.preloaded or not path.deliveries:
            return
        has_reported = path.reader.quiet or any("missed" in text for process in path.consumers for text in process.messages)
        if first.records[0] not in path.deliveries and not has_reported and path.reader not in self.seen.retired:
            self.violate(1, f"{path.name}: the reader was waiting, and silently missed {first.records[0].token}")

    def check_repeats(self, path):
        """Guarantees 3 and 5: an acknowledged record is not repeated. Guarantee 4: every repetition is marked."""
        repeated, unmarked = [], []
        shared = path.reader.group or path.reader.slots == 1
        for record, found in path.deliveries.items():
            for n, second in enumerate(found):
                earlier = [first for first in found[:n] if shared or first.process is second.process]
                # Deliveries of concurrent consumers can be noticed in either order.
                if any(first.result == second.result == "done" and not path.is_at_risk(record, second, INFINITY)
                       and not path.is_at_risk(record, first, second.time) or first.result == "done"
                       and first.process.exited is not None and first.process.exited <= second.process.started
                       and not path.is_at_risk(record, first, second.time) for first in earlier):
                    repeated.append(record)
                if second.marked is False and any(self.needs_mark(path, record, first, second) for first in earlier):
                    unmarked.append(record)
        if repeated:
            was_restarted = path.reader.group and any(run.killed for run in path.runs)
            self.violate(5 if was_restarted else 3, f"{path.name}: {names(repeated)} were repeated after their acknowledgement")
        if unmarked:
            self.violate(4, f"{path.name}: {names(unmarked)} were redelivered without a mark")

    def needs_mark(self, path, record, first, second):
        if any(record.offered < fault.end < second.time for fault in path.had("restore")):
            if not path.direct or first.process is not second.process:
                return False    # only a consumer that kept running can detect a restored copy
        in_order = first.process.exited is not None and first.process.exited <= second.process.started
        return first.marked is False or (in_order and path.direct)

    def check_retries(self, path):
        """Guarantee 5: retry counts survive a restart."""
        def counted(record):
            return [d for d in path.failures(record) if not path.is_at_risk(record, d, INFINITY) and not d.process.signal]

        excess = [record for record in path.deliveries if len(counted(record)) > path.attempts]
        if excess:
            self.violate(5, f"{path.name}: {names(excess)} failed more than {path.attempts} times")

    def commands_by_key(self, path):
        """Return a list of (word, offset, record) for each key, in the order in which the group's commands wrote them."""
        keys, name = {}, f"markers/{path.reader.name}.order"
        if os.path.exists(name):
            with open(name) as file:
                for word, token, offset in map(str.split, file):
                    record = self.seen.records[token]
                    if not path.direct or (record.history is path.history and record.state != "void"):
                        key = path.reader.order == "class" and record.in_class_a
                        keys.setdefault(key, []).append((word, int(offset), record))
        return keys.values()

    def check_order(self, path):
        """Guarantee 7. A record that never starts is left to check_accounting."""
        early, overlapped = [], []
        for lines in self.commands_by_key(path):
            first = lines[0][1] if path.had("rewind") else 0    # a rewind can go back beyond the group's start
            unfinished, running = {offset for _, offset, _ in lines if offset >= first}, None
            for word, offset, record in lines:
                if word == "start" and min(unfinished, default=offset) < offset:
                    early.append(record)
                if word != "start" and running != offset:
                    overlapped.append(record)
                if word == "done":
                    unfinished.discard(offset)
                running = offset if word == "start" else None
        if early:
            self.violate(7, f"{path.name}: {names(early)} started before an earlier record of their key had finished")
        if overlapped:
            self.violate(7, f"{path.name}: {names(overlapped)} ran beside another command of their key")

    def check_dead_letters(self, history):
        """Guarantee 3: only failures and crashes use up retries."""
        for server in filter(None, (history.server, self.world.collector)):
            runs = history.runs if server is history.server else [p for p in self.seen.processes if p.role is server]
            paths = [path for path in self.paths[history] if path.last is server]
            if not server.data and (server.lossy or not runs[0].attended or not all(path.reader.group for path in paths)):
                continue
            tokens = set().union(*(run.undelivered for run in runs))
            wrong = [record for record in history.records if record.token in tokens
                     and not any(path.may_have_failed(record) or not path.wants(record) or path.had("full") for path in paths)]
            if wrong:
                self.violate(3, f"{server.name} wrote {names(wrong)} to --undelivered before the retry limit")

    def check_replies(self, history):
        """Guarantee 1: each record has its own answer, in order. Only a failed record has an empty one."""
        run, path = history.runs[0], self.paths[history][0]
        with open(f"{run.name}.out", errors="replace") as file:
            answers = re.findall(r"@(\w+-\d+-[a-z]+)@", file.read())
        answered = [record.token for record in history.records if record.token in answers]
        if answers != answered:
            self.violate(1, f"{run.name} printed answers twice, out of order, or for another producer")
        unanswered = [record for record in self.accepted(history) if record.token not in answers
                      and record.token not in run.undelivered and not path.may_have_failed(record)]
        if run.status == 0 and unanswered:
            self.violate(2, f"{run.name} exited with status 0 without an answer to {names(unanswered)}")

    def check(self):
        self.check_statuses()
        for history, paths in self.paths.items():
            for run in history.runs:
                if not run.running and not run.killed:
                    self.check_exit(history, run)
                    self.check_false_failure(history, run)
            self.check_dead_letters(history)
            if history.server.replies:
                self.check_replies(history)
            for path in paths:
                self.check_repeats(path)
                self.check_retries(path)
                if path.reader.order:
                    self.check_order(path)
                if not path.reader.group and path.direct and path.reader.parallel == 1:
                    self.check_gaps(path)
                if self.seen.drained:
                    self.check_accounting(path)
                    self.check_first_record(path)
