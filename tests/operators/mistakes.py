"""One round: an operator makes mistakes while a client writes, and then repairs the store as the manual says.

The invariant: every acknowledged write is served, or is in a complete archive that status reports. Data is destroyed only
on hosts whose writes are also on other hosts, because no product can survive the loss of the last copy.
"""
import glob
import itertools
import os
import random
import re
import shutil
import signal
import threading
import time

from hosts import PATIENCE, STORE, Violation

HOSTS_MAX = 5
LEADERLESS_MAX = 12     # seconds before the operator runs recover
REPAIR_WITHIN = 4 * PATIENCE


class Writer:
    """Puts unique keys through any running host."""

    def __init__(self, cluster):
        self.cluster, self.acknowledged, self.numbers = cluster, set(), itertools.count()
        self.lock, self.stopping = threading.Lock(), threading.Event()
        self.thread = threading.Thread(target=self.run)

    def put(self, hosts, wait=0.5):
        number = next(self.numbers)
        entry = f"key{number}", f"value{number}"
        result = self.cluster.ask(hosts, "put", STORE, *entry, "-T", "bytes:bytes", "-w", str(wait), timeout=wait + 1)
        if result.returncode == 0:
            self.acknowledged.add(entry)
        return result.returncode == 0

    def run(self):
        while not self.stopping.wait(0.1):
            with self.lock:
                hosts = self.cluster.running()
                if hosts:
                    self.put([random.choice(hosts)])

    def stop(self):
        self.stopping.set()
        if self.thread.is_alive():
            self.thread.join()


class Round:
    def __init__(self, cluster, seed):
        self.cluster, self.rng = cluster, random.Random(seed)
        self.writer = Writer(cluster)
        self.events = 0

    def pick(self):
        return self.rng.choice(self.cluster.hosts)

    def stop(self, host):
        self.cluster.stop(host, self.rng.choice([signal.SIGTERM, signal.SIGKILL]))

    def archived(self, paths):
        return set().union(*(self.cluster.dump([], "--archive", path) or set() for path in paths))

    def destroy(self, victims, action):
        """Stop the hosts, and apply the action to each if the other hosts have every write. Return whether they have."""
        with self.writer.lock:
            for host in victims:
                self.stop(host)
            others = self.cluster.running()
            copies = self.archived(path for host in others for path in glob.glob(f"{host.data}/archive-*"))
            for host in others:
                copies |= self.cluster.dump([host], STORE, "--local", "-T", "bytes:bytes") or set()
            for line in self.cluster.status().get("conflicts", []):
                copies |= self.cluster.dump(others, STORE, "--history", line.split(":")[0], "-T", "bytes:bytes") or set()
            is_expendable = self.writer.acknowledged <= copies
            self.cluster.note("the other hosts have every write" if is_expendable else "skipped: the hosts have the last copy")
            for host in victims if is_expendable else []:
                action(host)
        return is_expendable

    def destroy_and_start(self, victims, action):
        self.destroy(victims, action)
        for host in victims:
            self.cluster.start(host)

    # ---- events ----

    def restart(self):
        victims = self.rng.sample(self.cluster.hosts, self.rng.randint(1, len(self.cluster.hosts)))
        for host in victims:
            self.stop(host)
        for host in self.rng.sample(victims, len(victims)):
            self.cluster.start(host)

    def add_host(self):
        if len(self.cluster.hosts) < HOSTS_MAX:
            self.cluster.start(self.cluster.new_host())

    def start_alone(self):
        """A new host takes writes before it is given its peers."""
        if len(self.cluster.hosts) == HOSTS_MAX:
            return
        host = self.cluster.new_host()
        self.cluster.start(host, options="", peers=[])
        for _ in range(self.rng.choice([0, 1, 10, 40])):
            self.writer.put([host], wait=5)
        self.stop(host)
        self.cluster.start(host)

    def retire(self):
        if len(self.cluster.hosts) > 3:
            host = self.pick()
            if not self.destroy([host], self.cluster.hosts.remove):
                self.cluster.start(host)

    def empty_disks(self):
        victims = self.rng.sample(self.cluster.hosts, self.rng.choice([1, 1, 2]))
        self.destroy_and_start(victims, lambda host: shutil.rmtree(host.data))

    def back_up(self):
        host = self.pick()
        self.cluster.stop(host)
        host.backup = shutil.copytree(host.data, f"{host.name}.backup{self.events}")
        self.cluster.start(host)

    def restore(self):
        def replace(host):
            shutil.rmtree(host.data)
            shutil.copytree(host.backup, host.data)

        candidates = [host for host in self.cluster.hosts if host.backup]
        if candidates:
            self.destroy_and_start([self.rng.choice(candidates)], replace)

    def clone(self):
        """A new host starts from the image of another, with its key. The operator notices and wipes it."""
        if len(self.cluster.hosts) == HOSTS_MAX:
            return
        original = self.pick()
        self.cluster.stop(original)
        host = self.cluster.new_host()
        shutil.copytree(original.data, host.data)
        self.cluster.start(original)
        self.cluster.start(host)
        time.sleep(self.rng.uniform(0.5, 3))
        self.stop(host)
        shutil.rmtree(host.data)
        self.cluster.start(host)

    def delete_file(self):
        def remove_one(host):
            paths = glob.glob(f"{host.data}/{'[0-9a-f]' * 64}/{name}")
            self.cluster.note(f"delete {name} on {host.name}")
            for path in paths:
                os.remove(path)

        name = self.rng.choice(["wal", "wal", "data.mdb", "label"])
        self.destroy_and_start([self.pick()], remove_one)

    def change_option(self):
        victims = self.rng.sample(self.cluster.hosts, self.rng.randint(1, len(self.cluster.hosts)))
        for options in ("--expect 2 -T str:str", "--expect 2"):
            for host in victims:
                self.stop(host)
                self.cluster.start(host, options)
            time.sleep(self.rng.uniform(0, 2))

    EVENTS = {restart: 3, add_host: 1, start_alone: 3, retire: 2, empty_disks: 3, back_up: 3, restore: 4, clone: 1,
              delete_file: 3, change_option: 1}

    # ---- the repair ----

    def recover_best(self):
        """Stop all hosts, and recover the one with the highest term and index."""
        progress = {}
        for host in self.cluster.hosts:
            self.cluster.stop(host)
            found = re.search(r"term (\d+), index (\d+)", self.cluster.recover(host).stderr)
            progress[host] = tuple(map(int, found.groups())) if found else (0, 0)
        best = max(progress, key=progress.get)
        self.cluster.note(f"recover {best.name}: status {self.cluster.recover(best, '--from-survivors').returncode}")
        for host in self.cluster.hosts:
            self.cluster.start(host)

    def resolve(self, conflicts):
        """Discard a history that does not serve. Return whether that was possible."""
        history = next((line for line in conflicts if "serves clients" not in line), conflicts[-1]).split(":")[0]
        result = self.cluster.ask(self.cluster.running(), "resolve", STORE, "-T", "bytes:bytes", "--discard", history,
                                  timeout=10)
        self.cluster.note(f"resolve --discard {history}: status {result.returncode}")
        return result.returncode == 0

    def repair(self):
        end = time.monotonic() + REPAIR_WITHIN
        progressed, problem = time.monotonic(), ""
        while time.monotonic() < end:
            for host in self.cluster.hosts:
                if not host.running:
                    self.cluster.stop(host)
                    self.cluster.start(host)
            status = self.cluster.status()
            served = self.cluster.dump(self.cluster.running(), STORE, "-T", "bytes:bytes")
            if status.get("conflicts"):
                problem = "the conflict does not end"
                progressed = time.monotonic() if self.resolve(status["conflicts"]) else progressed
            elif served is None or status.get("confirmed") != "yes":
                problem = "the store has no leader"
            else:
                missing = self.writer.acknowledged - served - self.archived(self.cluster.reported_archives(status))
                if not missing:
                    return
                problem = f"{len(missing)} acknowledged writes are neither served nor archived, such as {min(missing)[0]}"
                progressed = time.monotonic()
            if time.monotonic() - progressed > LEADERLESS_MAX:
                self.recover_best()
                progressed = time.monotonic()
            time.sleep(0.3)
        raise Violation(problem)

    def run(self):
        for host in [self.cluster.new_host() for _ in range(3)]:
            self.cluster.start(host)
        if not self.writer.put(self.cluster.hosts, wait=PATIENCE):
            raise Violation("a new store takes no write")
        self.writer.thread.start()
        for _ in range(self.rng.randint(3, 8)):
            event = self.rng.choices(list(self.EVENTS), list(self.EVENTS.values()))[0]
            self.events += 1
            self.cluster.note(f"== {event.__name__}, after {len(self.writer.acknowledged)} acknowledged writes")
            event(self)
            time.sleep(self.rng.choice([0, 0.5, 2, 4]))
        self.writer.stop()
        self.cluster.note("== repair")
        self.repair()
