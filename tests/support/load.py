"""Generates calls in the background."""

import json
import os
import signal
import subprocess

from support.harness import AGICALL, eventually, seconds


class Load:
    """agicall --load in the background; concurrency None: as the options say."""

    def __init__(self, node, calls, concurrency, path="fast", **options):
        self.calls = calls
        self.numbers_path = os.path.join(node.folder, "numbers")
        words = [AGICALL, "--json", "--load", "--calls", str(calls), "--numbers", self.numbers_path]
        if concurrency:
            words += ["--concurrency", str(concurrency)]
        for name, value in options.items():
            words += ["--" + name.replace("_", "-"), str(value)]
        self.process = subprocess.Popen(words + [node.url(path)], stdin=subprocess.DEVNULL,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                        preexec_fn=node.enter)

    def running(self):
        return self.process.poll() is None

    def close(self):
        self.process.kill()
        self.process.communicate()

    def result(self, limit=120):
        """The exit code and the summary."""
        out, err = self.process.communicate(timeout=seconds(limit))
        lines = [line for line in out.splitlines() if line.startswith("{")]
        if not lines:
            raise AssertionError(f"agicall ended with {self.process.returncode}: {out}{err}")
        return self.process.returncode, json.loads(lines[-1])

    def stop_after(self, more):
        """Ends the load once `more` further calls have a number, and lets open calls finish. Sets `calls` to the number
        of calls placed, and returns result()."""
        goal = len(self.numbers()) + more
        eventually(lambda: not self.running() or len(self.numbers()) >= goal, 120, f"{more} more calls have a number")
        self.process.send_signal(signal.SIGINT)
        code, summary = self.result()
        self.calls = summary["calls"]
        return code, summary

    def numbers(self):
        with open(self.numbers_path, encoding="ascii") as file:
            return [int(line) for line in file]
