#!/usr/bin/env python3
"""browser.py PROFILE_DIRECTORY - controls one page of headless Chromium through the DevTools protocol.

Each input line is a command. Each output line is its result, as JSON. The browser can reach only 127.0.0.1.

    open URL
    eval EXPRESSION
    type TEXT                     types into the focused element, and presses Enter
    screen WIDTH light|dark
    screenshot FILE.png
    errors                        uncaught exceptions and violations of the content security policy so far
"""
import base64
import json
import os
import subprocess
import sys

FLAGS = [
    "--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
    "--disable-background-networking", "--disable-component-update", "--disable-extensions", "--disable-dev-shm-usage",
    "--disable-features=MediaRouter", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    "--hide-scrollbars",
]


class Browser:
    def __init__(self, profile):
        flags = FLAGS + [f"--user-data-dir={profile}"] + (["--no-sandbox"] if os.geteuid() == 0 else [])
        # Chromium reads descriptor 3 and writes descriptor 4. A test's TMPDIR is too long for its Unix socket.
        self.process = subprocess.Popen(
            ["sh", "-c", 'TMPDIR=/tmp exec chromium "$@" 3<&0 4>&1 </dev/null >&2', "sh", *flags, "about:blank"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.unread = b""
        self.faults = []
        self.session = {}
        self.last_id = 0
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")

    def send(self, method, **params):
        self.last_id += 1
        message = {"id": self.last_id, "method": method, "params": params, **self.session}
        self.process.stdin.write(json.dumps(message).encode() + b"\0")
        self.process.stdin.flush()

    def receive(self):
        while b"\0" not in self.unread:
            self.unread += self.process.stdout.read1() or sys.exit("Chromium has exited")
        text, self.unread = self.unread.split(b"\0", 1)
        message = json.loads(text)
        params = message.get("params", {})
        if "exceptionDetails" in params or params.get("entry", {}).get("source") == "security":
            self.faults.append(params)
        return message

    def call(self, method, **params):
        self.send(method, **params)
        while (message := self.receive()).get("id") != self.last_id:
            pass
        return message.get("result", message)

    def close(self):
        self.session = {}
        self.send("Browser.close")
        self.process.communicate(timeout=60)

    def open(self, url):
        return self.call("Page.navigate", url=url).get("errorText")

    def eval(self, expression):
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        return answer.get("result", {}).get("value", answer)

    def type(self, text):
        self.call("Input.insertText", text=text)
        self.call("Input.dispatchKeyEvent", type="keyDown", key="Enter", text="\r", windowsVirtualKeyCode=13)

    def screen(self, words):
        width, scheme = words.split()
        self.call("Emulation.setDeviceMetricsOverride", width=int(width), height=800, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def screenshot(self, path):
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.call("Page.captureScreenshot", captureBeyondViewport=True)["data"]))

    def errors(self, _):
        return self.faults


def main():
    browser = Browser(sys.argv[1])
    try:
        for line in sys.stdin:
            command, _, argument = line.rstrip("\n").partition(" ")
            print(json.dumps(getattr(browser, command)(argument)), flush=True)
    finally:
        browser.close()


if __name__ == "__main__":
    main()
