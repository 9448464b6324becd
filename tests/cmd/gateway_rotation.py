"""Rotates the token of the gateway on the socket ./g while several callers increment a key. Prints their number of requests.

The arguments are the gateway's process id and its token. A token is removed once no caller uses it.
"""
import http.client
import os
import secrets
import signal
import socket
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

CALLERS, ROTATIONS = 4, 10
PATIENCE = 60 * float(os.environ.get("TEST_TIME_FACTOR", "1"))  # seconds

current = sys.argv[2]
used = [""] * CALLERS  # the token of each caller's last complete request
stop = threading.Event()


def connect() -> http.client.HTTPConnection:
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.connect("g")
    return connection


def post(connection: http.client.HTTPConnection, verb: str, body: str, token: str) -> int:
    connection.request("POST", f"/v1/map/m/{verb}", body, {"Authorization": f"Bearer {token}"})
    response = connection.getresponse()
    response.read()
    return response.status


def increment(caller: int) -> int:
    connection, count = connect(), 0
    while not stop.is_set():
        token = current
        status = post(connection, "incr", '{"key":"count"}', token)
        assert status == 200, status
        used[caller] = token
        count += 1
    return count


def wait_until(condition: Callable[[], bool], callers: list[Future[int]]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert not any(caller.done() and caller.result() >= 0 for caller in callers)
        assert time.monotonic() < deadline
        stop.wait(0.005)


def install(*tokens: str) -> None:
    with open("tokens.new", "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
        file.writelines(f"{token} name=app write:map/m\n" for token in tokens)
    os.replace("tokens.new", "tokens")
    os.kill(int(sys.argv[1]), signal.SIGHUP)


def rotate(callers: list[Future[int]]) -> None:
    global current
    old, new = current, secrets.token_hex(32)
    install(old, new)
    wait_until(lambda: post(connect(), "len", "", new) == 200, callers)
    current = new
    wait_until(lambda: set(used) == {new}, callers)
    install(new)
    wait_until(lambda: post(connect(), "len", "", old) == 401, callers)


with ThreadPoolExecutor(CALLERS) as pool:
    futures = [pool.submit(increment, caller) for caller in range(CALLERS)]
    try:
        for _ in range(ROTATIONS):
            rotate(futures)
    finally:
        stop.set()
    print(sum(future.result() for future in futures))
