"""The load of `lifecycle`: unique keys, transactions that preserve a sum, queue jobs, and two clients of one lock."""
import itertools
import random
import subprocess
import threading
from collections.abc import Callable
from pathlib import Path

from testbed import TIMEOUT, Host, Violation, eventually, require

SERVE_LINES = ["map conf --expect 3", "map bank --expect 3", "pqueue jobs --expect 3"]
STORES = ["conf", "bank", "jobs"]
ACCOUNTS = [f"account{number}" for number in range(8)]
OPENING_BALANCE = 1000
INTERVAL = 0.3      # seconds between two operations of one client
RETRYABLE = (69, 75, 124)

JOB = 'while [ -e jobs-blocked ]; do sleep 0.2; done; echo "$MOSAIK_KEY" >>jobs-finished'
UNDER_LOCK = 'flock -n lock-held sleep 0.1 || echo overlap >>lock-tokens; echo "$MOSAIK_LOCK_TOKEN" >>lock-tokens'


def read_balances(listing: str) -> dict[str, int]:
    balances = {account: int(balance) for account, balance in map(str.split, listing.splitlines())}
    require(sorted(balances) == ACCOUNTS and sum(balances.values()) == OPENING_BALANCE * len(ACCOUNTS),
            f"the accounts have a wrong sum: {balances}")
    return balances


class Workload:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.keys: list[str] = []       # acknowledged, as are the jobs and transfers
        self.jobs: list[str] = []
        self.transfers: list[int] = []
        self.violations: list[str] = []
        self.numbers = itertools.count(1)
        self.stopping = threading.Event()
        self.threads: list[threading.Thread] = []
        self.worker: subprocess.Popen[bytes] | None = None

    def lines(self, name: str) -> list[str]:
        path = self.directory / name
        return path.read_text().splitlines() if path.exists() else []

    # ---- one operation of each client ----

    def attempt(self, host: Host, *words: str, stdin: str = "", also: tuple[int, ...] = ()) -> str | None:
        """Return the output, or None after a failure that the manual allows during a fault."""
        result = host.run(*words, stdin=stdin)
        require(result.returncode in (0, *RETRYABLE, *also), f"'{' '.join(words)}' exits {result.returncode}: {result.stderr}")
        return result.stdout if result.returncode == 0 else None

    def put_key(self, host: Host) -> None:
        key = f"key{next(self.numbers)}"
        if self.attempt(host, "mosaik-map", "put", "conf", key, key) is not None:
            self.keys.append(key)

    def transfer(self, host: Host) -> None:
        listing = self.attempt(host, "mosaik-map", "ls", "bank", "--prefix", "account")
        if listing is None:
            return
        balances, number = read_balances(listing), next(self.numbers)
        payer, payee = random.sample(ACCOUNTS, 2)
        amount = random.randint(0, balances[payer])
        steps = [f"is {payer} {balances[payer]}", f"is {payee} {balances[payee]}", f"put {payer} {balances[payer] - amount}",
                 f"put {payee} {balances[payee] + amount}", f"put transfer{number} {amount}"]
        # A condition fails if an earlier transaction timed out and was committed later.
        if self.attempt(host, "mosaik-map", "txn", "bank", stdin="\n".join(steps) + "\n", also=(1,)) is not None:
            self.transfers.append(number)

    def push_job(self, host: Host) -> None:
        job = f"job{next(self.numbers)}"
        if self.attempt(host, "mosaik-pqueue", "push", "jobs", "1", job, job) is not None:
            self.jobs.append(job)

    def lock(self, host: Host) -> None:
        self.attempt(host, "mosaik-group", "lock", "-W", "10", "nightly", "--", "sh", "-c", UNDER_LOCK, also=(123,))

    # ---- control ----

    def repeat(self, operation: Callable[[Host], None], host: Host) -> None:
        try:
            while not self.stopping.wait(INTERVAL):
                operation(host)
        except Violation as violation:
            self.violations.append(str(violation))

    def open_accounts(self, host: Host) -> None:
        host.must("mosaik-map", "load", "bank", stdin="".join(f"{account}\t{OPENING_BALANCE}\n" for account in ACCOUNTS))

    def start(self, first: Host, second: Host) -> None:
        clients = [(self.put_key, first), (self.transfer, second), (self.push_job, first), (self.lock, first),
                   (self.lock, second)]
        self.worker = second.spawn("worker.log", "mosaik-pqueue", "work", "jobs", "-P", "2", "--", "sh", "-c", JOB)
        self.stopping.clear()
        self.threads = [threading.Thread(target=self.repeat, args=client, daemon=True) for client in clients]
        for thread in self.threads:
            thread.start()

    def stop(self) -> None:
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        self.threads = []

    def kill_worker(self) -> None:
        assert self.worker
        self.worker.kill()
        self.worker.wait()
        self.worker = None

    # ---- checks ----

    def counts(self) -> dict[str, int]:
        return {"keys": len(self.keys), "transfers": len(self.transfers), "jobs pushed": len(self.jobs),
                "jobs run": len(self.lines("jobs-finished")), "locks": len(self.lines("lock-tokens"))}

    def check_progress(self) -> None:
        """Every kind of client completes another operation."""
        for kind, before in self.counts().items():
            eventually(f"more {kind}", lambda: self.violations or self.counts()[kind] > before, TIMEOUT / 2)
        require(not self.violations, "; ".join(self.violations))
        require(not self.worker or self.worker.poll() is None, "the worker has exited")

    def check_lock(self) -> None:
        tokens = self.lines("lock-tokens")
        require("overlap" not in tokens, "two commands ran under the lock at once")
        require(all(int(a) < int(b) for a, b in zip(tokens, tokens[1:])), "a fencing token did not grow")

    def check_maps(self, host: Host, keys: list[str], transfers: list[int]) -> None:
        entries = dict(map(str.split, host.must("mosaik-map", "ls", "conf", "--prefix", "key").splitlines()))
        lost = [key for key in keys if entries.get(key) != key]
        recorded = set(host.must("mosaik-map", "keys", "bank").split())
        lost += [f"transfer{number}" for number in transfers if f"transfer{number}" not in recorded]
        require(not lost, f"{len(lost)} acknowledged writes are lost: {lost[:10]}")
        read_balances(host.must("mosaik-map", "ls", "bank", "--prefix", "account"))
