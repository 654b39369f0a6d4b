"""Sums up reports in JUnit's format: report.py FILE...

Rust has no way for a running test to be skipped. So a test that lacks something prints a line
`skipped: REASON` and returns, and here it counts as skipped. The exit code is 1 if a test failed,
ran twice, or none passed. Tests of a second or more are added to the file STATOR_TIMES.
"""

from __future__ import annotations

import os
import re
import sys
import time
from collections import Counter
from dataclasses import dataclass
from pathlib import Path
from typing import Literal
from xml.etree import ElementTree

SLOWEST = 10
SKIPPED = re.compile(r"^skipped: (.+)$", re.MULTILINE)
PANIC = re.compile(r"panicked at (.*(?:\n(?!stack backtrace|note: ).*){0,30})")


@dataclass(frozen=True)
class Result:
    name: str
    seconds: float
    outcome: Literal["passed", "failed", "skipped"]
    reason: str = ""


def result_of(case: ElementTree.Element) -> Result:
    name, seconds = f"{case.get('classname')} {case.get('name')}", float(case.get("time", 0))
    if case.findall("failure") or case.findall("error"):
        panic = PANIC.search(case.findtext("system-err", ""))
        return Result(name, seconds, "failed", panic[1][:2000] if panic else "")
    reasons = [skipped.get("message", "") for skipped in case.findall("skipped")]
    for stream in ("system-out", "system-err"):
        reasons += SKIPPED.findall(case.findtext(stream, ""))
    return Result(name, seconds, "skipped" if reasons else "passed", "; ".join(reasons))


def main(files: list[Path]) -> int:
    problems = [f"no report, so its tests have not run: {it}" for it in files if not it.exists()]
    reports = [ElementTree.parse(file) for file in files if file.exists()]
    results = [result_of(case) for report in reports for case in report.iter("testcase")]
    runs = Counter(result.name for result in results)
    problems += [f"ran {count} times: {name}" for name, count in runs.items() if count > 1]
    problems += [f"failed: {it.name} {it.reason}" for it in results if it.outcome == "failed"]

    with open(os.environ.get("STATOR_TIMES", os.devnull), "a") as times:
        for result in (result for result in results if result.seconds >= 1):
            print(f"{time.time():.0f}\ttest\t{result.name}\t{result.seconds:.0f}", file=times)

    print("\nslowest tests:")
    for result in sorted(results, key=lambda it: -it.seconds)[:SLOWEST]:
        print(f"{result.seconds:7.1f} s  {result.name}")
    for result in results:
        if result.outcome == "skipped":
            print(f"skipped: {result.name}: {result.reason}")
    for problem in problems:
        print(problem)
    counts = Counter(result.outcome for result in results)
    print(f"{counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")
    return 1 if problems or not counts["passed"] else 0


if __name__ == "__main__":
    sys.exit(main([Path(argument) for argument in sys.argv[1:]]))
