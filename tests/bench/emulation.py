"""One transfer between two private network namespaces that lossy_link.c joins, for the benchmarks `lossy` and `long`.

A short line goes first. When it has arrived, the clock starts, and it stops at the last byte. So the throughput includes
slow start. The total time also includes discovery and handshakes.
"""

import collections
import contextlib
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

LIMIT = os.environ.get("BENCH_LIMIT", "300")  # seconds for each transfer
NEAR, FAR, PORT = "10.0.0.1", "10.0.0.2", 7001

# Strings: the rate in Mbit/s, the round trip in ms and the loss in percent.
Link = collections.namedtuple("Link", "mbit rtt loss")
# Two shell commands. The receiver prints a line to stderr when it listens.
Contestant = collections.namedtuple("Contestant", "receive send")


def mosaik(build, framing, consumer_options=""):
    return Contestant(
        f"{build}/bin/mosaik-consume -q -F {framing} {consumer_options} -e -b {FAR}:{PORT} --ready-fd 9 bench 9>&2",
        f"{build}/bin/mosaik-produce -q -F {framing} -b {NEAR}:0 -p {FAR}:{PORT} bench",
    )


def start(stack, command, **options):
    process = stack.enter_context(subprocess.Popen(command, **options))
    stack.callback(process.terminate)
    return process


def enter(process):
    return ["nsenter", "-t", str(process.pid), "-n"]


def make_link(stack, tools, link, seed):
    """Returns the prefixes of commands that run at the near and at the far end."""
    near = start(stack, ["unshare", "-n", f"{tools}/lossy_link", *link, str(seed)], stdout=subprocess.PIPE)
    far = start(stack, ["unshare", "-n", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    if not near.stdout.readline() or not far.stdout.readline():
        sys.exit("cannot create the link")
    subprocess.run([*enter(near), "ip", "link", "set", "far", "netns", str(far.pid)], check=True)
    for end, device, address in (near, "near", NEAR), (far, "far", FAR):
        # The device's own queue is long, so that only the link drops packets.
        batch = f"address add {address}/24 dev {device}\nlink set {device} txqueuelen 20000 up\nlink set lo up\n"
        subprocess.run([*enter(end), "ip", "-batch", "-"], input=batch, text=True, check=True)
    return enter(near), enter(far)


def start_pipeline(stack, prefix, path, pipeline):
    """Starts a pipeline on a host of its own. Returns the process and its working directory."""
    home = stack.enter_context(tempfile.TemporaryDirectory(prefix="mosaik-bench."))
    env = {
        "PATH": path,
        "HOME": home,
        "XDG_STATE_HOME": home,
        "MOSAIK_HOST_CONFIG": "/dev/null",
        "MOSAIK_RUNTIME_DIR": home,
        "MOSAIK_NETWORK": "bench",
        "MOSAIK_NO_COMPRESS": "1",  # the pattern of feed would shrink to almost nothing
    }
    command = [*prefix, "timeout", LIMIT, "sh", "-c", pipeline]
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    return start(stack, command, env=env, cwd=home, text=True, **pipes), Path(home)


def transfer(build, contestant, link, size, seed):
    """Sends `size` bytes with the feed and drain of `build`. Returns the throughput in Mbit/s and the total time in seconds."""
    tools = f"{build}/tests/bench"
    path = f"{tools}:{os.environ['PATH']}"
    with contextlib.ExitStack() as stack:
        near, far = make_link(stack, tools, link, seed)
        receiver, far_home = start_pipeline(stack, far, path, f"{contestant.receive} | (read _; echo; drain stamp {size})")
        receiver.stderr.readline()
        began = time.monotonic_ns()
        sender, near_home = start_pipeline(stack, near, path, f"(echo x; read _; feed stamp {size}) | {contestant.send}")
        errors = sender.communicate(receiver.stdout.readline())[1]
        if sender.returncode != 0 or receiver.wait() != 0:
            receiver.terminate()
            sys.exit(f"{contestant.send} failed at {link.rtt} ms and {link.loss}% loss:\n{errors}{receiver.stderr.read()}")
        first, last = (int((home / "stamp").read_text().split()[0]) for home in (near_home, far_home))
        return size * 8e3 / (last - first), (last - began) / 1e9


def run(main):
    """Calls main(BUILD) in new user and network namespaces."""
    if len(sys.argv) != 2:
        print(f"usage: {sys.argv[0]} BUILD", file=sys.stderr)
        sys.exit(64)
    if os.environ.get("BENCH_NAMESPACE") != str(os.getpid()):
        os.environ["BENCH_NAMESPACE"] = str(os.getpid())
        os.execvp("unshare", ["unshare", "-rn", sys.executable, *sys.argv])
    main(os.path.abspath(sys.argv[1]))
