"""Run one program without ever blocking: feed its input, and read its output, its messages and its exit status."""
import fcntl
import json
import os
import struct
import subprocess
import termios
from collections import deque

import options


def read_available(fd):
    """Return all bytes that a file or a non-blocking pipe holds now."""
    parts = []
    try:
        while part := os.read(fd, 1 << 20):
            parts.append(part)
    except BlockingIOError:
        pass
    return b"".join(parts)


def frame(text, framing):
    if framing == "u32":
        return struct.pack(">I", len(text)) + text.encode()
    if framing == "json":
        return json.dumps({"data": text}).encode() + b"\n"
    return text.encode() + (b"\0" if framing == "null" else b"\n")


class Input:
    """A producer's input pipe. The test keeps the reading end too, so it knows exactly how much the producer has read."""

    def __init__(self):
        self.read_end, self.write_end = os.pipe()
        os.set_blocking(self.write_end, False)
        self.waiting = deque()
        self.ends = []          # (record, position of its end in bytes)
        self.written = 0
        self.closing = False
        self.withheld = 0       # bytes at the end of the next record that are not written yet

    def offer(self, record, data):
        self.waiting.append(data)
        self.ends.append((record, (self.ends[-1][1] if self.ends else 0) + len(data)))

    def pump(self):
        try:
            while self.waiting and len(self.waiting[0]) > self.withheld:
                size = os.write(self.write_end, self.waiting[0][:-self.withheld or None])
                self.written += size
                rest = self.waiting.popleft()[size:]
                if rest:
                    self.waiting.appendleft(rest)
        except BlockingIOError:
            return
        if self.closing and self.write_end is not None:
            os.close(self.write_end)
            self.write_end = None

    def unread_bytes(self):
        return struct.unpack("i", fcntl.ioctl(self.read_end, termios.FIONREAD, b"\0\0\0\0"))[0]

    def is_read(self):
        return not self.waiting and self.unread_bytes() == 0

    def finish(self):
        """Close the pipe. Return the records that the producer read completely."""
        position = self.written - self.unread_bytes()
        for fd in (self.read_end, self.write_end):
            if fd is not None:
                os.close(fd)
        return [record for record, end in self.ends if end <= position]


class Lines:
    """Complete lines from a growing file or a pipe. A torn last line is never returned."""

    def __init__(self, fd, separator=b"\n", copy=None):
        os.set_blocking(fd, False)
        self.fd, self.separator, self.copy, self.rest = fd, separator, copy, b""

    def read(self):
        data = read_available(self.fd) if self.fd is not None else b""
        if not data:
            return []
        if self.copy:
            with open(self.copy, "ab") as file:
                file.write(data)
        *lines, self.rest = (self.rest + data).split(self.separator)
        return [line.decode(errors="replace") for line in lines]

    def close(self):
        if self.fd is not None:
            os.close(self.fd)
        self.fd = None


class Process:
    """One run of mosaik-produce or mosaik-consume. `role` is its server or reader in the world."""

    def __init__(self, name, role, started):
        self.name, self.role, self.started = name, role, started
        self.arguments = []
        self.child = self.errors = self.readiness = None
        self.port = 0
        self.input = None           # Input, for a producer
        self.output = None          # Lines, for a consumer: its output, or the log of its commands
        self.history = None
        self.purpose = "run"        # or: preload, search, enqueue, control, drain
        self.ready = False
        self.stalled = False        # the test does not read the output pipe
        self.signal = self.signalled = None
        self.deadline = None        # the earliest time at which its --timeout can pass
        self.limited = False        # has an option that makes it exit by itself
        self.broken = None          # why the consumer cannot work: full, missing or closed
        self.attended = False       # all readers were connected from before the end of its input until it exited
        self.status = self.exited = None
        self.messages = []
        self.undelivered = set()    # tokens in the --undelivered file when it exited

    def spawn(self, bin_dir, program, arguments, stdin, stdout):
        own = arguments[:arguments.index("--")] if "--" in arguments else arguments
        unlisted = {word.split("=")[0] for word in own if word.startswith("--")} - options.USED[program]
        assert not unlisted, f"{unlisted} missing from options.USED"
        errors, errors_end = os.pipe()
        readiness, readiness_end = os.pipe()
        self.arguments = arguments
        ready = [] if self.purpose in ("enqueue", "control") else ["--ready-fd", str(readiness_end)]
        self.child = subprocess.Popen([f"{bin_dir}/{program}"] + ready + arguments, stdin=stdin, stdout=stdout,
                                      stderr=errors_end, pass_fds=[readiness_end], start_new_session=True)
        os.close(errors_end)
        os.close(readiness_end)
        self.errors, self.readiness = Lines(errors), Lines(readiness)

    @property
    def running(self):
        return self.status is None

    @property
    def killed(self):
        return self.status == 137

    def poll(self):
        """Return the exit status as a shell reports it, or None, and the new messages."""
        status = self.child.poll()
        if self.readiness.read():
            self.ready = True
            self.readiness.close()
        messages = self.errors.read()
        self.messages += messages
        if status is None:
            return None, messages
        self.errors.close()
        self.readiness.close()
        return (128 - status if status < 0 else status), messages
