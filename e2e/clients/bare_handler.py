"""A handler that speaks Lambda's Runtime API by itself, and does what each event says.

It answers {"do": "echo"} with what it knows, and also fails, exits, hangs, and holds a call until a file exists.
An event with records is appended to the file that RECORDS names.
"""

import json
import os
import subprocess
import sys
import time
from http.client import HTTPConnection
from pathlib import Path

PREFIX = "/2018-06-01/runtime/invocation"


def handle(event: dict, deadline: int) -> tuple[str, object]:
    action = event.get("do")
    if action == "fail":
        return "error", {"errorType": "ValueError", "errorMessage": "private"}
    if action == "flood":
        return "response", "x" * ((6 << 20) + 100)
    if action == "exit":
        sys.exit(3)
    if action == "hang":
        child = subprocess.Popen(["sleep", "600"])
        Path(event["file"]).write_text(f"{os.getpid()} {child.pid}")
        child.wait()
    if action == "hold":
        Path(event["file"] + ".held").touch()
        while not Path(event["file"]).exists():
            time.sleep(0.01)
    if action is None:
        with Path(os.environ["RECORDS"]).open("a") as file:
            file.write(json.dumps(event) + "\n")
    left = deadline - time.time() * 1000
    return "response", {"variables": dict(os.environ), "millisLeft": left}


def main() -> None:
    while True:
        api = HTTPConnection(os.environ["AWS_LAMBDA_RUNTIME_API"])
        api.request("GET", f"{PREFIX}/next")
        call = api.getresponse()
        route, result = handle(json.load(call), int(call.headers["Lambda-Runtime-Deadline-Ms"]))
        request_id = call.headers["Lambda-Runtime-Aws-Request-Id"]
        api.request("POST", f"{PREFIX}/{request_id}/{route}", json.dumps(result).encode())
        api.getresponse().read()


if __name__ == "__main__":
    main()
