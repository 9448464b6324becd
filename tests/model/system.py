"""The running programs of one round: start, feed and stop them, and record what they do. Paths are relative to the round."""
import glob
import json
import os
import shlex
import signal
import subprocess
import time

import options
from observations import TIME_FACTOR, TOKEN, Delivery, Fault, History, Observations, Record
from processes import Input, Lines, Process, frame
from world import SOURCE, framing_options

TICK = 0.025
HANG = 45 * TIME_FACTOR     # seconds after which something that must happen counts as a hang
OVERLOAD = 1.0              # a tick that takes this many seconds shows that the machine stalled
FIRST_PORT = 20000
JOB = os.path.join(os.path.dirname(os.path.abspath(__file__)), "job")
PERSISTENT = os.path.join(os.path.dirname(JOB), "persistent")


class Hang(Exception):
    """The round cannot continue. The violation is already recorded."""


class System:
    def __init__(self, world, bin_dir, isolated):
        self.world, self.bin_dir, self.isolated = world, bin_dir, isolated
        self.seen = Observations(deliveries={reader: {} for reader in world.readers + [world.onlooker]})
        self.current = {}       # server, or (reader, slot) -> its latest Process
        self.readers = [reader for reader in world.readers if not reader.late]
        self.epoch = time.monotonic()
        self.last_tick = 0.0
        self.heading = "start"  # names the current event; written before the next note
        self.script = open("script", "w", buffering=1)
        self.log = open("log", "w", buffering=1)

    def now(self):
        return time.monotonic() - self.epoch

    def note(self, text):
        for line in filter(None, (self.heading, text)):
            for file in (self.script, self.log):
                print(f"{self.now():7.3f} {line}", file=file)
        self.heading = None

    # ---- observing ----

    def deliver(self, process, token, marked):
        record = self.seen.records.get(token)
        if not record:
            self.seen.violate(1, f"{process.name} received a record that was never sent: {token!r:.80}")
            return None
        delivery = Delivery(process, self.now(), marked)
        self.seen.deliveries[process.role].setdefault(record, []).append(delivery)
        return delivery

    def read_job_line(self, process, line):
        word, token, *again = line.split(" ")
        if word == "start":
            self.deliver(process, token, again == ["1"])
            return
        for delivery in self.seen.deliveries[process.role].get(self.seen.records.get(token), []):
            if delivery.process is process and not delivery.result:
                delivery.result, delivery.ended = word, self.now()
                return

    def read_output_line(self, process, line):
        text, marked = line, None
        if process.role.framing == "json":
            members = json.loads(line)
            text, marked = members.get("data", ""), bool(members.get("again"))
        found = TOKEN.search(text)
        delivery = self.deliver(process, found[1] if found else text, marked)
        if delivery:
            delivery.result, delivery.ended = "done", delivery.time
            if text != self.seen.records[found[1]].text:
                self.seen.violate(1, f"{process.name} received {found[1]} with other content")
            print(f"{self.now():7.3f}     {process.name} > {found[1]}{' again' if marked else ''}", file=self.log)

    def read_output(self, process):
        for line in process.output.read():
            if process.role.command:
                print(f"{self.now():7.3f}     {process.name} > {line}", file=self.log)
                self.read_job_line(process, line)
            else:
                self.read_output_line(process, line)

    def read_dead_letters(self, process: Process) -> None:
        for path in glob.glob(f"{process.role.name}.undelivered*"):
            with open(path, errors="replace") as file:
                tokens = set(TOKEN.findall(file.read()))
            process.undelivered |= tokens
            if path.endswith(".1") and any(self.seen.records[token].offered > self.seen.rotated[process.role]
                                           for token in tokens):
                self.seen.violate(1, f"{process.name} wrote dead letters to a rotated file")

    def finish(self, process, status):
        process.status, process.exited = status, self.now()
        self.note(f"  {process.name} exited with status {status}")
        if process.input:
            for record in process.input.finish():
                if not (record.kind == "big" and process.role.skips_big):
                    failed = process.killed or (process.purpose == "enqueue" and status != 0)
                    record.state = "unsure" if failed else "accepted"
        if process.history and process.role.undelivered:
            self.read_dead_letters(process)
        # The commands of a killed consumer keep running, so their log stays open.
        if process.output and not process.role.command:
            process.output.close()

    def tick(self):
        """Outputs are read after exit statuses, so everything that preceded an exit is recorded before it."""
        exits = []
        for process in self.seen.processes:
            if process.running:
                status, messages = process.poll()
                for message in messages:
                    print(f"{self.now():7.3f}     {process.name}: {message}", file=self.log)
                if status is not None:
                    process.stalled = False
                    exits.append((process, status))
                elif process.input:
                    process.input.pump()
        for process in self.seen.processes:
            if process.output and not process.stalled:
                self.read_output(process)
        for process, status in exits:
            self.finish(process, status)
        if self.now() - self.last_tick > OVERLOAD:
            self.note(f"  the machine stalled for {self.now() - self.last_tick:.1f} s")
            self.seen.faults.append(Fault("overload", None, self.last_tick, self.now()))
        self.last_tick = self.now()

    def wait(self, seconds, condition=lambda: False, tick=TICK):
        """Return whether the condition came true in time."""
        end = self.now() + seconds
        while True:
            self.tick()
            if condition():
                return True
            if self.now() >= end:
                return False
            time.sleep(tick)

    def hang(self, guarantee, text):
        self.seen.violate(guarantee, f"hang: {text}")
        self.note(f"hang: {text}")
        raise Hang()

    def expect(self, guarantee, text, condition):
        if not self.wait(HANG, condition):
            self.hang(guarantee, text)

    # ---- starting and stopping ----

    def new_process(self, role):
        process = Process(f"{role.name}.{sum(p.role is role for p in self.seen.processes)}", role, self.now())
        process.port = FIRST_PORT + len(self.seen.processes) if self.isolated else 0
        return process

    def launch(self, process, program, arguments, stdin, stdout):
        arguments = ["--network", "model", "--bind", f"127.0.0.1:{process.port}"] + arguments
        if "--timeout" in arguments:
            process.deadline = self.now() + float(arguments[arguments.index("--timeout") + 1])
        self.note(f"  {process.name}: {program} {shlex.join(arguments[4:]).replace(JOB, 'job')}")
        process.spawn(self.bin_dir, program, arguments, stdin, stdout)
        self.seen.processes.append(process)

    def await_ready(self, process):
        self.expect(1, f"{process.name} does not become ready", lambda: process.ready or not process.running)
        return process

    def history_of(self, server):
        known = [history for history in self.seen.histories if history.server is server]
        if known and server.data:
            return known[0]
        self.seen.histories.append(History(server))
        return self.seen.histories[-1]

    def start_server(self, server, extra=(), purpose="run"):
        process = self.current[server] = self.new_process(server)
        process.purpose, process.limited, process.history = purpose, bool(extra), self.history_of(server)
        process.history.runs.append(process)
        arguments = server.options + list(extra) + (server.run_options if purpose == "run" else [])
        arguments += ["--linger", {"run": server.linger, "preload": "100ms", "search": "100ms", "drain": "inf"}[purpose]]
        arguments += ["--data", f"{server.name}.disk/data"] if server.data else []
        arguments += ["--undelivered", f"{server.name}.undelivered"] if server.undelivered else []
        if server is self.world.collector and purpose == "run":
            arguments += ["--collect", SOURCE]
        else:
            process.input = Input()
        with open(f"{process.name}.out", "wb") as output:
            self.launch(process, options.PRODUCE, arguments + [server.stream],
                        process.input.read_end if process.input else subprocess.DEVNULL, output)
        return self.await_ready(process)

    def use_inbox(self, server, arguments, kinds=()):
        """Run a command that only writes to the server's inbox. With `kinds`, it gets such records as input."""
        process = self.new_process(server)
        process.purpose, process.history = "enqueue" if kinds else "control", self.history_of(server)
        process.input = Input()
        self.offer(process, kinds)
        process.input.closing = True
        arguments = arguments + framing_options(server.framing) + ["--data", f"{server.name}.disk/data", server.stream]
        self.launch(process, options.PRODUCE, arguments, process.input.read_end, subprocess.DEVNULL)
        self.expect(2, f"{process.name} does not exit", lambda: not process.running)
        return process

    def start_consumer(self, reader, slot, extra=(), missing_command=False):
        process = self.current[reader, slot] = self.new_process(reader)
        process.limited, process.broken = bool(extra) or missing_command, "missing" if missing_command else None
        arguments, path = reader.options + list(extra) + [reader.stream], f"{process.name}.out"
        separator = b"\0" if reader.framing == "null" else b"\n"
        if reader.pipe:
            read_end, stdout = os.pipe()
            process.output = Lines(read_end, separator, copy=path)
        else:
            stdout = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
            process.output = Lines(os.open(path, os.O_RDONLY), separator)
        if reader.command:
            command = ["./missing"] if missing_command else [PERSISTENT, JOB] if reader.persistent else [JOB]
            fails = "0" if not reader.fails else "2" if reader.order else "1"
            arguments += ["--", *command, path, f"markers/{reader.name}.", fails, str(int(reader.traps))]
        self.launch(process, options.CONSUME, arguments, subprocess.DEVNULL, subprocess.DEVNULL if reader.command else stdout)
        os.close(stdout)
        return self.await_ready(process)

    def stop(self, *processes, number=signal.SIGTERM):
        running = [process for process in processes if process and process.running]
        for process in running:
            self.note(f"  {signal.Signals(number).name} to {process.name}")
            process.signal, process.signalled = number, self.now()
            process.child.send_signal(number)
        for process in running:
            self.expect(3, f"{process.name} does not exit after a signal", lambda: not process.running)

    def close(self):
        for process in self.seen.processes:
            if process.running:
                process.child.kill()
                process.child.wait()

    # ---- state and input ----

    def live(self, key):
        """Return the running process of a server or a (reader, slot), or None."""
        process = self.current.get(key)
        return process if process and process.running else None

    def slots(self):
        return [(reader, slot) for reader in self.readers for slot in range(reader.slots)]

    def readers_of(self, server):
        """The current readers that a server's records reach, directly or through the collector."""
        return [reader for reader in self.readers if server.stream in (SOURCE, reader.stream)]

    def offer(self, process, kinds):
        """Append one record for each (kind, is in class "a") to a producer's input. Return the records."""
        if not process or not process.running or not process.input or process.input.closing:
            return []
        records = []
        for kind, in_class_a in kinds:
            token = f"{process.role.name}-{len(self.seen.records)}-{kind}"
            record = Record(token, kind, in_class_a, process.history, process, len(process.input.ends), self.now())
            self.seen.records[token] = record
            process.history.records.append(record)
            process.input.offer(record, frame(record.text, process.role.framing))
            records.append(record)
        if records:
            self.note(f"  input of {process.name}: {records[0].token}" + (f" to {records[-1].token}" if records[1:] else ""))
        process.input.pump()
        return records

    def probe(self, servers, guarantee=1):
        """Send records until each reader has received a new one from each server. All readers must be running."""
        end, pause, probes = self.now() + HANG, 0.2, {server: [] for server in servers}

        def waiting():
            return [(server, reader) for server in servers for reader in self.readers_of(server)
                    if not any(record in self.seen.deliveries[reader] for record in probes[server])]

        while pairs := waiting():
            for server in dict(pairs):
                if self.now() > end or not self.live(server):
                    names = ", ".join(reader.name for of, reader in pairs if of is server)
                    self.hang(guarantee, f"new records of {self.current[server].name} do not reach {names}")
                probes[server] += self.offer(self.live(server), [("ok", True)])
            self.wait(pause, lambda: not waiting())
            pause = min(pause * 1.5, 2)
