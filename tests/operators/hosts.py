"""The daemons of one round, and the commands that an operator runs against them. Everything is on loopback."""
import json
import os
import re
import select
import signal
import subprocess
import time

STORE = "conf"
FIRST_PORT = 7000
PATIENCE = 30 * int(os.environ.get("TEST_TIME_FACTOR", "1"))    # seconds for a start, a stop or a command


class Violation(Exception):
    pass


class Host:
    def __init__(self, number):
        self.name = f"host{number}"
        self.address = f"127.0.0.1:{FIRST_PORT + number}"
        self.data = f"{self.name}.data"
        self.process = None
        self.backup = None      # the path of an earlier copy of the data directory

    @property
    def running(self):
        return self.process is not None and self.process.poll() is None


class Cluster:
    def __init__(self, bin_dir):
        self.bin_dir = bin_dir
        self.hosts = []         # without retired ones
        self.created = 0
        self.began = time.monotonic()

    def note(self, text):
        with open("script", "a") as script:
            print(f"{time.monotonic() - self.began:7.2f} {text}", file=script)

    def new_host(self):
        self.created += 1
        self.hosts.append(Host(self.created))
        return self.hosts[-1]

    def running(self):
        return [host for host in self.hosts if host.running]

    def start(self, host, options="--expect 2", peers=None):
        """Start a daemon and wait until it is ready or has exited. By default, all other hosts are its peers."""
        peers = [other for other in self.hosts if other is not host] if peers is None else peers
        self.note(f"start {host.name} with '{options}' and {len(peers)} peers")
        ready, notify = os.pipe()
        command = [f"{self.bin_dir}/mosaik-bootstrap", "-v", "--name", host.name, "-b", host.address, "--data", host.data,
                   "--ready-fd", str(notify), "--serve", f"map {STORE} --lan {options}"]
        with open(f"{host.name}.log", "a") as log:
            host.process = subprocess.Popen(command + [f"--peer={peer.address}" for peer in peers], stdout=log, stderr=log,
                                            pass_fds=[notify], env={**os.environ, "XDG_STATE_HOME": os.path.abspath(host.name)})
        os.close(notify)
        is_ready = select.select([ready], [], [], PATIENCE)[0]
        os.close(ready)
        if not is_ready:
            raise Violation(f"{host.name} does not become ready")

    def stop(self, host, number=signal.SIGTERM):
        if host.running:
            self.note(f"{signal.Signals(number).name} to {host.name}")
            host.process.send_signal(number)
        try:
            status = host.process.wait(PATIENCE) if host.process else 0
        except subprocess.TimeoutExpired:
            raise Violation(f"{host.name} does not exit after a signal") from None
        if status < 0 and -status not in (signal.SIGTERM, signal.SIGKILL):
            raise Violation(f"{host.name} crashed with signal {-status}")

    def close(self):
        for host in self.running():
            host.process.kill()
            host.process.wait()

    def ask(self, hosts, *words, timeout=5):
        """Run mosaik-map with these hosts as its peers."""
        command = [f"{self.bin_dir}/mosaik-map", "-W", str(timeout), *(f"--peer={host.address}" for host in hosts), *words]
        try:
            return subprocess.run(command, capture_output=True, text=True, timeout=timeout + PATIENCE)
        except subprocess.TimeoutExpired:
            raise Violation(f"mosaik-map {' '.join(words)} ignores its timeout") from None

    def dump(self, hosts, *words):
        """Return the entries as a set of (key, value), or None if the command failed."""
        result = self.ask(hosts, "dump", *words)
        if result.returncode != 0:
            return None
        return {(entry["key"], entry["value"]) for entry in map(json.loads, result.stdout.splitlines())}

    def status(self):
        result = self.ask(self.running(), "status", STORE, "-j", "-T", "bytes:bytes")
        return json.loads(result.stdout) if result.stdout else {}

    def reported_archives(self, status):
        found = (re.search(r"has an archive: (\S+) in '(.*)'", trouble) for trouble in status.get("troubles", []))
        return [f"{match[2]}/{match[1]}" for match in found if match]

    def recover(self, host, *words):
        return self.ask([], "recover", STORE, "--lan", "--data", host.data, *words, timeout=PATIENCE)
