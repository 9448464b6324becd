"""Runs one cell, in namespaces that the caller has made: start, settle, apply the event, observe, stop and verify."""
import os
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from matrix import diagnosis, events, locks, maps, streams, traffic
from matrix.cells import Cell
from matrix.flows import STALL_SECONDS_MAX, Flow
from matrix.internet import Internet
from matrix.nodes import Builds, Nodes
from matrix.oracle import Verdict
from testbed import TIME_FACTOR, Violation, require, system

WORKLOADS = {"stream": streams.start, "map": maps.start, "lock": locks.start}
POLL_INTERVAL = 0.1     # seconds, as are all times here
ELECTION = 5            # allowed on top of a stall for the first write to a new map
SETTLE = 4              # for hole punching and path MTU discovery
OBSERVE = STALL_SECONDS_MAX + 1
PATIENCE = 10           # how long a stall is measured beyond its limit
CONTROL_STALL_MAX = 45  # a control delays operations by design; it must not make them fail


@dataclass
class Outcome:
    start: float = 0        # the longest time to a flow's first success
    stall: float = 0        # the longest time for a later operation
    operations: int = 0     # that succeeded
    verdicts: list[str] = field(default_factory=list)
    violations: list[str] = field(default_factory=list)


def wait_until(condition: Callable[[], bool], seconds: float) -> None:
    end = time.monotonic() + seconds
    while not condition() and time.monotonic() < end:
        time.sleep(POLL_INTERVAL)


def isolate_names(directory: Path) -> None:
    """A DNS query goes to an address that no host has, where the traffic check finds it."""
    system("mount", "-t", "tmpfs", "run", "/run")
    (directory / "resolv.conf").write_text("nameserver 198.19.0.53\nnameserver 2001:db8:ffff::53\n")
    if Path("/etc/resolv.conf").exists():
        system("mount", "--bind", directory / "resolv.conf", "/etc/resolv.conf")


def await_start(cell: Cell, flows: list[Flow], outcome: Outcome) -> None:
    expected = [flow for flow in flows if flow.before is Verdict.PATH]
    limit = CONTROL_STALL_MAX if cell.is_control else (STALL_SECONDS_MAX + ELECTION * (cell.workload == "map")) * TIME_FACTOR
    wait_until(lambda: all(flow.has_succeeded_since(0) for flow in expected), limit + PATIENCE)
    outcome.start = max((flow.longest_stall(0) for flow in expected), default=0)
    for flow in expected:
        require(flow.has_succeeded_since(0), f"{flow.name}: no success in {outcome.start:.1f} s, before the event")
        if flow.longest_stall(0) >= limit:
            flow.violations.append(f"the start took {flow.longest_stall(0):.1f} s")


def observe(flows: list[Flow], event_time: float) -> None:
    """Return when every flow with a path has recovered and has then been stopped."""
    expected = [flow for flow in flows if flow.after is Verdict.PATH]
    end = event_time + max(flow.stall_seconds_max for flow in flows) + PATIENCE
    for flow in flows:
        flow.event_applied.set()
    time.sleep(OBSERVE)
    wait_until(lambda: all(flow.has_succeeded_since(event_time) for flow in expected if flow.is_continuous),
               end - time.monotonic())
    for flow in flows:
        flow.stopping.set()
    end = max(end, time.monotonic() + max(flow.stall_seconds_max for flow in flows))
    wait_until(lambda: not any(flow.thread.is_alive() for flow in expected), end - time.monotonic())


def judge(flow: Flow, started: float, event_time: float, outcome: Outcome) -> None:
    if flow.after is Verdict.PATH:
        stall = flow.longest_stall(started)
        outcome.stall = max(outcome.stall, stall)
        if not flow.has_succeeded_since(event_time):
            flow.violations.insert(0, f"no success after the event, stalled for {stall:.1f} s")
        elif stall >= flow.stall_seconds_max:
            flow.violations.insert(0, f"stalled for {stall:.1f} s")
    elif flow.after is Verdict.NO_PATH and flow.has_succeeded_since(event_time if flow.before is Verdict.PATH else 0):
        flow.violations.append("an operation succeeded without a path")


def exercise(nodes: Nodes, flows: list[Flow], outcome: Outcome) -> None:
    for flow in flows:
        flow.stall_seconds_max = CONTROL_STALL_MAX if nodes.cell.is_control else flow.stall_seconds_max * TIME_FACTOR
        nodes.note(f"{flow.name}: {flow.before.value} before the event, {flow.after.value} after it")
        flow.thread.start()
    await_start(nodes.cell, flows, outcome)
    started = time.monotonic()
    time.sleep(SETTLE)
    nodes.note(f"event {nodes.cell.event} {nodes.cell.target}, at a load average of {os.getloadavg()[0]:.1f}")
    events.apply(nodes)
    event_time = time.monotonic()
    observe(flows, event_time)
    nodes.note("verify")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda flow: flow.verify(), flows))
    for flow in flows:
        judge(flow, started, event_time, outcome)


def run(cell: Cell, builds: Builds, directory: Path) -> Outcome:
    """The processes are left running; they end with the PID namespace."""
    outcome = Outcome()
    isolate_names(directory)
    internet = Internet(cell)
    internet.build()
    traffic.start_recording(internet)
    nodes = Nodes(internet, builds, directory)
    flows: list[Flow] = []
    try:
        events.prepare(nodes)
        nodes.start_relays()
        if cell.is_crowded:
            nodes.start_crowd()
        flows = WORKLOADS[cell.workload](nodes)
        exercise(nodes, flows, outcome)
        if any(flow.after is Verdict.NO_PATH for flow in flows):
            outcome.violations += diagnosis.violations(nodes)
    except Violation as violation:
        outcome.violations.append(str(violation))
    outcome.verdicts = sorted({flow.after.value for flow in flows})
    outcome.operations = sum(bool(operation.done) for flow in flows for operation in flow.operations)
    outcome.violations += [f"{flow.name}: {text}" for flow in flows for text in flow.violations[:3]]
    outcome.violations += nodes.crashes() + traffic.violations(internet)
    return outcome
