"""A process that samples RssAnon, apart from the threads of the harness, which could delay it.

Each line of input is the id of a process to sample. Each line of output is `PID BYTES` for a new peak of that process,
or `gap MILLISECONDS` for a new longest time between two samples. The process exits at the end of its input.
"""
import contextlib
import os
import re
import select
import time

INTERVAL = 0.01     # seconds
RSS_ANON = re.compile(rb"RssAnon:\s*(\d+)")


def sample(descriptor: int) -> int | None:
    try:
        match = RSS_ANON.search(os.pread(descriptor, 4096, 0))
    except ProcessLookupError:
        return None
    return int(match[1]) * 1024 if match else None


def main() -> None:
    with contextlib.suppress(PermissionError):
        os.nice(-15)
    peaks: dict[tuple[int, int], int] = {}      # by process id and descriptor
    previous, longest_gap = time.monotonic(), 0.0
    while True:
        if select.select([0], [], [], INTERVAL)[0]:
            pids = os.read(0, 4096).split()
            if not pids:
                return
            for pid in map(int, pids):
                with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                    peaks[pid, os.open(f"/proc/{pid}/status", os.O_RDONLY)] = 0
        for (pid, descriptor), peak in list(peaks.items()):
            size = sample(descriptor)
            if size is None:
                del peaks[pid, descriptor]
                os.close(descriptor)
            elif size > peak:
                peaks[pid, descriptor] = size
                print(pid, size, flush=True)
        now = time.monotonic()
        if now - previous > longest_gap:
            longest_gap = now - previous
            print("gap", round(longest_gap * 1000), flush=True)
        previous = now


if __name__ == "__main__":
    main()
