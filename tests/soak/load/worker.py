"""worker.py LOG DELAY: a command for `mosaik-consume --persistent`. It appends each offset to LOG before it acknowledges it."""
import os
import sys
import time


def main() -> None:
    log, delay = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600), float(sys.argv[2])
    for line in open(0, "rb", buffering=1 << 18):
        if not line.endswith(b"\n"):
            return
        offset = line[:64].split(b"\t")[1]
        if delay:
            time.sleep(delay)
        os.write(log, offset + b"\n")
        os.write(1, b"ok\t" + offset + b"\n")


if __name__ == "__main__":
    main()
