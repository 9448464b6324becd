"""Events in which a timer, a crash, a wrong command or a rotation must cost no record. False: the event does not apply."""
from __future__ import annotations

import os
import signal
import subprocess
from typing import TYPE_CHECKING

import options

if TYPE_CHECKING:
    from events import Round
    from world import Server

FINISH_WITHIN = 1.0     # seconds that a producer waits for the rest of a record


def expect_refusal(course: Round, server: Server, arguments: list[str], word: str) -> None:
    system = course.system
    system.note(f"  {server.name}: {' '.join(arguments)}")
    result = subprocess.run([f"{system.bin_dir}/{options.PRODUCE}", "--data", f"{server.name}.disk/data", *arguments,
                             server.stream], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if result.returncode == 0 or f"error[{word}]" not in result.stderr:
        system.seen.violate(2, f"{arguments} exited with status {result.returncode}: {result.stderr}")


def rewind_past_end(course: Round) -> bool:
    pair = course.pick([(server, reader) for server in course.spools() for reader in course.system.readers
                        if reader.group and reader.stream == server.stream])
    if pair:
        expect_refusal(course, pair[0], ["--network", "model", "--rewind", f"{pair[1].name}=1000000000"], "offset")
    return bool(pair)


def enqueue_for_other_network(course: Round) -> bool:
    server = course.pick(course.spools())
    if server:
        expect_refusal(course, server, ["--network", "other", "--enqueue"], "other-network")
    return bool(server)


def rotate_dead_letters(course: Round) -> bool:
    """Rename the file. A record that is offered afterwards must not appear in the old one; see read_dead_letters."""
    server = course.pick([server for server in course.world.servers if os.path.exists(f"{server.name}.undelivered")
                          and not os.path.exists(f"{server.name}.undelivered.1")])
    if server:
        course.system.note(f"  {server.name}.undelivered is rotated")
        os.rename(f"{server.name}.undelivered", f"{server.name}.undelivered.1")
        course.system.seen.rotated[server] = course.system.now()
        course.system.offer(course.system.live(server), [("bad", True)])
    return bool(server)


def time_out_inside_record(course: Round) -> bool:
    """The end of a record arrives only after --timeout has expired."""
    system, server = course.system, course.pick(course.spools())
    if not server:
        return False
    system.stop(system.live(server))
    process = system.start_server(server, ["--timeout", "0.8"])
    process.input.withheld = 2
    records = system.offer(process, [("ok", True)])
    was_begun = system.wait(0.5, lambda: not process.running or process.input.unread_bytes() == 0) and process.running
    system.wait(process.deadline + 0.3 - system.now())
    process.input.withheld = 0
    system.tick()
    is_in_time = system.now() < process.deadline + FINISH_WITHIN - 0.1
    system.expect(2, f"{process.name} ignores --timeout", lambda: not process.running)
    if was_begun and is_in_time and records[0].state != "accepted":
        system.seen.violate(3, f"{process.name} stopped inside {records[0].token}")
    return True


def kill_busy_member(course: Round) -> bool:
    """Kill a member while it runs several commands. Path.crashes allows no dead letter for one such crash."""
    system = course.system
    process = course.pick([process for process in course.consumers() if process.role.group and process.role.parallel > 1])
    if not process or not course.world.violent:
        return False
    records = system.offer(system.live(course.pick(course.world.producers)), [("slow", True)] * 4)
    system.wait(1, lambda: any(record in system.seen.deliveries[process.role] for record in records))
    system.stop(process, number=signal.SIGKILL)
    return True


WEIGHTS = {rewind_past_end: 2, enqueue_for_other_network: 1, rotate_dead_letters: 3, time_out_inside_record: 2,
           kill_busy_member: 4}
