"""The course of a round: its start, random events, and the final drain."""
import os
import random
import resource
import shutil
import signal
import subprocess

import mishaps
from observations import SLACK, Fault
from world import SOURCE, Server

SMALL_DISK = "4m"
LARGE_DISK = "128m"
BULK = [("bulk", True)] * 100       # 6 MB, more than the small disk holds
GAP_WAIT = 15       # seconds
KINDS = {"ok": 86, "slow": 6, "once": 3, "bad": 3, "big": 2}
STOP_SIGNALS = [signal.SIGTERM] * 4 + [signal.SIGINT, signal.SIGHUP]


def tool(*arguments):
    subprocess.run(arguments, check=True, stdin=subprocess.DEVNULL)


class Round:
    """An event method returns False if it does not apply to the world or its current state."""

    def __init__(self, system, seed, available):
        self.system, self.world, self.seed, self.available = system, system.world, seed, available
        self.rng = random.Random(f"{seed} start")
        self.events = 0
        self.joined = 0.0       # when the newest reader was known to be connected
        self.has_bulk = False

    # ---- helpers ----

    def pick(self, choices):
        return self.rng.choice(choices) if choices else None

    def kinds(self, most=12):
        names = self.rng.choices(list(KINDS), list(KINDS.values()), k=self.rng.randint(1, most))
        return [(name, self.rng.random() < 0.7) for name in names]

    def feed(self):
        for server in self.world.producers:
            if self.rng.random() < 0.8:
                self.system.offer(self.system.live(server), self.kinds())

    def consumers(self):
        return [process for process in map(self.system.live, self.system.slots()) if process]

    def servers(self):
        return [process for process in map(self.system.live, self.world.servers) if process]

    def spools(self):
        return [server for server in self.world.producers if server.data]

    def start(self, key):
        if not self.system.live(key):
            self.system.start_consumer(*key) if isinstance(key, tuple) else self.system.start_server(key)

    def fault(self, kind, role):
        self.system.seen.faults.append(Fault(kind, role, self.system.now()))
        return self.system.seen.faults[-1]

    def start_readers(self):
        """Make every consumer and the collector run, without an option that would end them."""
        system = self.system
        for key in system.slots() + ([self.world.collector] if self.world.collector else []):
            process = system.live(key)
            if process and (process.limited or process.broken):
                system.stop(process)
            self.start(key)

    def stop_readers(self):
        self.system.stop(*self.consumers(), self.system.live(self.world.collector))

    def heal(self):
        """Make everything run, and wait until records flow to every reader."""
        system = self.system
        self.start_readers()
        for server in self.world.producers:
            process = system.live(server)
            if process and (process.limited or (process.input.closing and server.follow)):
                system.stop(process)
            elif process and process.input.closing:
                system.expect(2, f"{process.name} does not exit after the end of its input", lambda: not process.running)
            self.start(server)
        system.probe(self.world.producers)

    def await_stored_groups(self):
        """A crash may lose the last second of a group's state, which for a new group is the group itself."""
        self.system.wait(self.joined + 1 + SLACK - self.system.now())

    # ---- ordinary events ----

    def idle(self):
        self.system.wait(self.rng.uniform(0.2, 1.2))

    def start_one(self):
        key = self.pick([key for key in self.system.slots() + self.world.servers if not self.system.live(key)])
        return bool(key) and self.start(key)

    def stop_consumer(self):
        process = self.pick(self.consumers())
        return bool(process) and self.system.stop(process, number=self.rng.choice(STOP_SIGNALS))

    def stop_server(self):
        process = self.pick(self.servers())
        return bool(process) and self.system.stop(process, number=self.rng.choice(STOP_SIGNALS))

    def restart_some(self):
        """Stop some programs and start them again, both in a random order."""
        keys = self.system.slots() + self.world.servers
        keys = self.rng.sample(keys, self.rng.randint(1, min(len(keys), 4)))
        if self.rng.random() < 0.3:
            self.system.stop(*map(self.system.live, keys))
        for key in keys:
            self.system.stop(self.system.live(key))
        self.rng.shuffle(keys)
        for key in keys:
            self.start(key)
            self.feed()
            self.system.wait(self.rng.choice([0, 0.1, 0.5]))

    def flood(self):
        """Offer many records, so that the next event meets full batches and a backlog."""
        process = self.pick([process for process in self.servers() if process.input and not process.input.closing])
        if not process:
            return False
        size = 40 if any(reader.command for reader in self.world.readers) else 400
        self.system.offer(process, [("ok", self.rng.random() < 0.7) for _ in range(size)])
        self.system.wait(self.rng.uniform(0, 0.01), tick=0.001)
        self.rng.choice([self.stop_consumer, self.stop_server, self.restart_some, self.limit_consumer])()

    def limit_consumer(self):
        """Replace a consumer, once or several times, by one that exits by itself."""
        reader, slot = self.rng.choice(self.system.slots())
        count = ["--count", str(self.rng.choice([1, 1, 2, 5]))]
        limits = [count, count, count + ["--strict"], ["--for", "400ms"], ["--idle", "300ms"], ["--timeout", "0.6"],
                  ["--end", "--min-producers", "1"]]
        if not reader.group and "--to" in self.available:
            limits.append(["--to", "end", "--ack"])
        limit = self.rng.choice(limits)
        for _ in range(self.rng.randint(1, 3)):
            self.system.stop(self.system.live((reader, slot)))
            self.feed()
            process = self.system.start_consumer(reader, slot, limit)
            if limit[0] in ("--for", "--timeout"):
                self.system.expect(3, f"{process.name} ignores {limit[0]}", lambda: not process.running)
            self.system.wait(0.8, lambda: not process.running)

    def limit_server(self):
        server = self.rng.choice(self.world.servers)
        self.system.stop(self.system.live(server))
        process = self.system.start_server(server, ["--timeout", "0.8"])
        self.system.wait(self.rng.uniform(0, 0.7))
        self.feed()
        self.system.expect(2, f"{process.name} ignores --timeout", lambda: not process.running)

    def end_input(self):
        process = self.pick([process for process in self.servers() if process.input and not process.input.closing])
        if not process:
            return False
        self.system.note(f"  end of the input of {process.name}")
        process.input.closing = True
        self.system.wait(1.5, lambda: not process.running)

    def stall_output(self):
        process = self.pick([process for process in self.consumers() if process.role.pipe])
        if not process:
            return False
        self.system.note(f"  the output of {process.name} is not read")
        process.stalled = True
        server = self.rng.choice(self.world.producers)
        self.system.offer(self.system.live(server), BULK if server.lossy and not self.has_bulk else BULK[:3])
        self.has_bulk |= server.lossy
        self.feed()
        self.system.wait(self.rng.uniform(0.3, 2))
        if self.rng.random() < 0.5:
            self.system.stop(process)
        process.stalled = False

    def break_output(self):
        """Close a consumer's pipe, or let its output file become full in the middle of a record."""
        process = self.pick([process for process in self.consumers() if not process.role.command and not process.limited])
        if not process or process.broken:
            return False
        process.broken = "closed" if process.role.pipe else "full"
        self.system.note(f"  the output of {process.name} is {process.broken}")
        if process.role.pipe:
            self.system.read_output(process)
            process.output.close()
        else:
            size = os.path.getsize(f"{process.name}.out") + self.rng.randint(0, 900)
            resource.prlimit(process.child.pid, resource.RLIMIT_FSIZE, (size, size))
        self.feed()
        if self.rng.random() < 0.5:     # a signal while it syncs the records that still fitted
            self.system.wait(0.3, lambda: any("cannot write" in message for message in process.messages), tick=0.001)
            self.system.stop(process)
        self.system.wait(0.8, lambda: not process.running)

    def miss_command(self):
        key = self.pick([key for key in self.system.slots() if key[0].command])
        if not key:
            return False
        self.system.stop(self.system.live(key))
        process = self.system.start_consumer(*key, missing_command=True)
        self.feed()
        self.system.wait(0.8, lambda: not process.running)

    def add_reader(self):
        known = set(self.system.readers) | self.system.seen.retired
        reader = self.pick([reader for reader in self.world.readers if reader not in known])
        if not reader:
            return False
        self.system.readers.append(reader)
        self.heal()
        self.joined = self.system.now()

    def enqueue(self):
        server = self.pick(self.spools())
        if not server or "--enqueue" not in self.available:
            return False
        kinds = [kind for kind in self.kinds() if kind[0] != "big"] + [("ok", True)]
        self.system.use_inbox(server, ["--enqueue"], kinds)

    def peek(self) -> bool:
        """Replace the peeking consumer. The checks give it no credit, so a record that it takes counts as missing."""
        if "--peek" not in self.available:
            return False
        self.system.stop(self.system.live((self.world.onlooker, 0)))
        limit = self.rng.choice([[], ["--count", "2"], ["--to", "end"], ["--from", "begin"], ["--where", "class=a"]])
        self.system.start_consumer(self.world.onlooker, 0, ["--peek"] + limit)
        return True

    def rewind_group(self):
        server, reader = self.pick([(server, reader) for server in self.world.servers for reader in self.system.readers
                                    if server.data and server.keep and reader.group and reader.stream == server.stream]
                                   ) or (None, None)
        if not server or "--rewind" not in self.available or self.has_bulk:
            return False
        self.await_stored_groups()
        deliveries = self.system.seen.deliveries[reader]
        before = {record: len(found) for record, found in deliveries.items() if record.state != "void"
                  and server in (record.history.server, self.world.collector) and found[-1].result == "done"}
        fault = self.fault("rewind", reader)
        self.system.use_inbox(server, ["--rewind", f"{reader.name}=begin"])
        if self.rng.random() < 0.5:
            self.restart_some()
        self.heal()
        self.system.expect(5, f"{server.name} does not repeat its records for {reader.name} after --rewind",
                           lambda: all(len(deliveries[record]) > number for record, number in before.items()))
        fault.end = self.system.now()

    def delete_group(self):
        system = self.system
        reader = self.pick([reader for reader in system.readers if reader.group
                            and any(other.stream == reader.stream and other is not reader for other in system.readers)
                            and all(server.data for server in self.world.servers if server.stream == reader.stream)])
        if not reader or "--delete-group" not in self.available:
            return False
        self.await_stored_groups()
        system.stop(*[process for process in self.consumers() if process.role is reader])
        system.readers.remove(reader)
        system.seen.retired.add(reader)
        for server in self.world.servers:
            if server.stream == reader.stream:
                system.use_inbox(server, ["--delete-group", reader.name])

    # ---- violent events ----

    def kill_consumer(self):
        process = self.pick(self.consumers())
        return bool(process) and self.system.stop(process, number=signal.SIGKILL)

    def kill_server(self):
        self.await_stored_groups()
        self.feed()
        self.system.wait(self.rng.choice([0, 0.03, 0.3]))
        process = self.pick(self.servers())
        return bool(process) and self.system.stop(process, number=signal.SIGKILL)

    def interrupt(self, fault):
        self.feed()
        self.system.wait(self.rng.choice([0.3, 1, 2, 7]))
        fault.end = self.system.now()

    def pause(self):
        process = self.pick(self.consumers() + self.servers())
        if not process:
            return False
        self.system.note(f"  SIGSTOP to {process.name}")
        fault = self.fault("pause", process.role)
        process.child.send_signal(signal.SIGSTOP)
        self.interrupt(fault)
        self.system.note(f"  SIGCONT to {process.name}")
        process.child.send_signal(signal.SIGCONT)

    def cut_link(self):
        process = self.pick(self.consumers() + self.servers())
        if not process or not self.system.isolated:
            return False
        self.system.note(f"  {process.name} is cut off")
        fault = self.fault("cut", process.role)
        tool("nft", "add table ip model; add chain ip model cut { type filter hook input priority 0; }; "
             f"add rule ip model cut udp sport {process.port} drop; add rule ip model cut udp dport {process.port} drop")
        self.interrupt(fault)
        tool("nft", "delete table ip model")
        self.system.note(f"  {process.name} is reachable again")

    def restore_copy(self):
        """Copy --data, let the readers advance, and put the copy back while they keep running."""
        system, server = self.system, self.pick(self.spools())
        if not server:
            return False
        self.heal()
        data, copy = f"{server.name}.disk/data", f"{server.name}.copy"
        self.feed()
        system.stop(system.live(server))
        shutil.copytree(data, copy)
        fault, process = self.fault("restore", server), system.start_server(server)
        system.offer(process, self.kinds())
        system.probe([server])
        system.stop(process)
        system.note(f"  {data} is replaced by the copy made before {process.name}")
        shutil.rmtree(data)
        shutil.move(copy, data)
        for record, _ in process.input.ends:
            record.state = "void"
        fault.end = system.now()
        system.start_server(server)
        system.probe([server])

    def start_on_full_disk(self):
        """Another file fills the disk while a producer with a backlog is down."""
        system, server = self.system, self.pick(self.spools())
        if not server or not system.isolated:
            return False
        self.heal()
        self.stop_readers()
        process = system.live(server)
        backlog = system.offer(process, [("ok", True)] * 5)
        system.wait(1, process.input.is_read)
        system.stop(process)
        fault, filler = self.fault("full", server), f"{server.name}.disk/filler"
        system.note(f"  {filler} fills the disk")
        used = shutil.disk_usage(f"{server.name}.disk").used
        tool("mount", "-o", f"remount,size={used + 4096}", f"{server.name}.disk")
        with open(filler, "wb") as file:
            file.write(bytes(4096))
        self.start_readers()
        process = system.start_server(server)
        if any(record.state == "accepted" for record in backlog):
            system.expect(6, f"{process.name} sends nothing from a full disk", lambda: not process.running or any(
                record in deliveries for record in backlog for deliveries in system.seen.deliveries.values()))
        system.offer(process, self.kinds())
        system.wait(self.rng.uniform(0.2, 1.5))
        if not process.running:
            system.hang(6, f"{process.name} exited with status {process.status} on a full disk")
        if self.rng.random() < 0.3:
            system.stop(process)
        self.make_room(server, fault)
        os.unlink(filler)

    def overflow_spool(self):
        """A spool fills its disk while all readers are away. Only deleting finished segments makes room."""
        system, server = self.system, self.pick([server for server in self.spools() if not server.keep])
        if not server or not system.isolated or self.has_bulk:
            return False
        self.heal()
        if shutil.disk_usage(f"{server.name}.disk").used > 2 << 20:
            return False
        self.has_bulk = True
        self.stop_readers()
        fault = self.fault("full", server)
        system.note(f"  the disk of {server.name} shrinks to {SMALL_DISK}")
        tool("mount", "-o", f"remount,size={SMALL_DISK}", f"{server.name}.disk")
        process = system.live(server)
        system.offer(process, BULK)
        system.wait(4, lambda: any("full" in message for message in process.messages))
        self.start_readers()
        system.probe([server], guarantee=6)
        self.make_room(server, fault)

    def make_room(self, server, fault):
        self.system.note(f"  the disk of {server.name} has room again")
        tool("mount", "-o", f"remount,size={LARGE_DISK}", f"{server.name}.disk")
        self.start(server)
        self.system.probe([server], guarantee=6)
        fault.end = self.system.now()

    # ---- the round ----

    # The weights of the events.
    ORDINARY = {idle: 6, start_one: 22, stop_consumer: 10, stop_server: 6, restart_some: 14, limit_consumer: 10,
                limit_server: 2, end_input: 4, stall_output: 5, break_output: 4, miss_command: 3, add_reader: 10,
                flood: 6, enqueue: 6, rewind_group: 6, delete_group: 3, peek: 6}
    VIOLENT = {kill_consumer: 8, kill_server: 6, pause: 3, cut_link: 3, restore_copy: 3, start_on_full_disk: 3,
               overflow_spool: 3}

    def search_spool(self, server: Server) -> None:
        """A plain consumer filters out the whole backlog before any group exists. The groups must still receive it."""
        system = self.system
        process = system.start_server(server, purpose="search")
        search = system.start_consumer(self.world.onlooker, 0, ["--prefix", "no match", "--to", "end", "--ack"])
        system.expect(2, f"{search.name} does not reach the end", lambda: not search.running)
        system.stop(process)

    def begin(self):
        system = self.system
        os.mkdir("markers")
        for server in self.world.servers:
            os.mkdir(f"{server.name}.disk")
            if system.isolated and server.data:
                tool("mount", "-t", "tmpfs", "-o", f"size={LARGE_DISK}", "tmpfs", f"{server.name}.disk")
            if server.preloaded and "--enqueue" in self.available and self.rng.random() < 0.5:
                system.use_inbox(server, ["--enqueue"], [("ok", True)] * 10)
            elif server.preloaded:
                process = system.start_server(server, purpose="preload")
                system.offer(process, self.kinds(20))
                process.input.closing = True
                system.expect(2, f"{process.name} does not exit after --linger", lambda: not process.running)
            if server.preloaded and len(self.world.readers) == 1 and self.world.readers[0].group:
                self.search_spool(server)
        if any(server.preloaded for server in self.world.producers) or self.rng.random() < 0.5:
            self.start_readers()
            system.seen.early = {reader for reader in system.readers if reader.stream == SOURCE}
            system.wait(0.3)
        for server in self.world.producers:
            self.start(server)
            system.offer(system.live(server), [("ok", True)])
        self.heal()
        self.joined = system.now()

    def step(self, number):
        self.rng = random.Random(f"{self.seed} {number}")
        self.feed()
        self.system.wait(self.rng.choice([0, 0, 0.03, 0.1, 0.3]))
        weights = {**self.ORDINARY, **mishaps.WEIGHTS, **(self.VIOLENT if self.world.violent else {})}
        while True:
            event = self.rng.choices(list(weights), list(weights.values()))[0]
            self.system.heading = event.__name__.replace("_", " ")
            if event(self) is not False:
                break
        self.events += 1

    def drain_server(self, server):
        """End the current run. With --data, deliver the rest in a run that waits until every record is processed."""
        system, process = self.system, self.system.live(server)
        if server.data:
            system.stop(process)
            process = system.start_server(server, purpose="drain")
            system.probe([server])
        system.note(f"  end of the input of {process.name}")
        process.input.closing = True
        process.attended = server.data or server.linger == "inf"
        return process

    def serve_gap(self, process):
        """One of two plain consumers can leave records that the other has passed. Only a new consumer receives those."""
        for reader in self.system.readers_of(process.role):
            if not reader.group and reader.slots > 1 and not self.system.wait(GAP_WAIT, lambda: not process.running):
                self.system.stop(self.system.live((reader, 0)))
                self.start((reader, 0))

    def drain(self):
        system = self.system
        system.heading = "final drain"
        self.heal()
        self.feed()
        for servers in (self.world.producers, self.world.servers[len(self.world.producers):]):
            for process in [self.drain_server(server) for server in servers]:
                self.serve_gap(process)
                system.expect(2, f"{process.name} does not exit after the end of its input", lambda: not process.running)
        system.stop(*self.consumers(), system.live((self.world.onlooker, 0)))
        system.seen.drained = True

    def run(self):
        self.begin()
        for number in range(self.world.steps):
            self.step(number)
        self.drain()
