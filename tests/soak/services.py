"""One instance of the service of tests/soak/services, like services.mjs: services.py GATEWAYS TOKEN GROUP."""
import contextlib
import json
import os
import random
import signal
import sys
import threading
import time

from mosaik import Client, Error, Lease

gateways, token, group = sys.argv[1:]


# ---- the application ----

def log(what: str, **facts: object) -> None:
    os.write(1, (json.dumps({"what": what, "pid": os.getpid(), "group": group, **facts}) + "\n").encode())


def handle_event(record: Lease) -> dict:
    event = json.loads(record["data"])
    log("event", **event)
    time.sleep(random.random() / 50)
    return event | {"group": group}


def handle_job(job: Lease) -> str:
    log("job", key=job["key"])
    return job["value"].upper()


def lead(lease: Lease) -> None:
    for _ in range(5):
        if not lease.wait(0.05):
            log("lead", token=lease["token"])


# ---- the glue ----

def take_turns() -> None:
    with contextlib.suppress(Error):  # after stop()
        while True:
            with client.lock("leader") as lease:
                lead(lease)


client = Client(gateways, token)
signal.signal(signal.SIGTERM, lambda *_: client.stop())
threading.Thread(target=take_turns).start()
threading.Thread(target=client.work, args=("jobs", handle_job)).start()
threading.Thread(target=client.work, kwargs={"group": group},
                 args=("events", lambda record: client.publish("out", handle_event(record), f"{group}{record['seq']}"))).start()
for conf in client.watch("conf"):
    log("conf", conf=conf)
