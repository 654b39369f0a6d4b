"""Runs stages against a candidate, the stalest first, and writes their records and pages.

A run goes on where the last one for this candidate ended. Logs are in target/accept. The exit code
is 0 if all chosen stages have passed on the candidate, 1 if one has failed, and 3 if some are left.
"""

from __future__ import annotations

import argparse
import fcntl
import json
import os
import re
import subprocess
import sys
import time
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

import pages
from candidate import Candidate, git
from stages import BUILDS, PLACE, ROOT, STAGES, Kind, Record, Stage, read_records, write_record

AT_ONCE = {"computes": 1, "waits": 2}
# A shard may take so many times its minutes.
LIMIT_FACTOR = 3
TIMED_OUT = 124
SKIPPED = re.compile(r"^\s*(skipped: \D.*)", re.MULTILINE)
# A benchmark prints this in place of a figure that it could not measure.
VOID = re.compile(r'^figure: .*?"(void: [^"]*)"', re.MULTILINE)
BELOW_FLOOR = re.compile(r"^ +(.*: misses its floor.*)", re.MULTILINE)
FAILED_TEST = re.compile(r"^\s*(?:FAIL|TIMEOUT|SIG\w+) \[.* (\S+)$", re.MULTILINE)


@dataclass(frozen=True)
class Job:
    """A shard of a stage. Without a stage it is a build."""

    name: str
    command: str
    kind: Kind = "computes"
    stage: Stage | None = None


def shards(stage: Stage) -> list[Job]:
    numbers = range(1, stage.shards + 1)
    return [Job(f"{stage.name}.{n}", stage.command(n), stage.kind, stage) for n in numbers]


def staleness(record: Record | None) -> float:
    """Least for what has failed or never ran, and then by the age of the commit."""
    has_passed = record and record["outcome"] == "passed"
    return datetime.fromisoformat(record["date"]).timestamp() if record and has_passed else 0


def may_start(job: Job, running: list[Job]) -> bool:
    kinds = [other.kind for other in running]
    has_room = "alone" not in kinds and kinds.count(job.kind) < AT_ONCE.get(job.kind, 0)
    return not running or has_room


def problem(code: int, log: str) -> str:
    """Why a job has not passed. Empty if it has."""
    if code == TIMED_OUT:
        return "over its time limit"
    if code:
        tests = dict.fromkeys(f"`{test}`" for test in FAILED_TEST.findall(log))
        return ", ".join(tests) or f"exit code {code}"
    return "; ".join(dict.fromkeys(SKIPPED.findall(log) + VOID.findall(log)))


def machine() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    processor = model[1] if model else os.uname().machine
    return f"{processor}, {len(os.sched_getaffinity(0))} cores, {memory:.0f} GiB"


class Run:
    """A shard that has ended has a file NAME.outcome beside its log: nothing else is remembered."""

    def __init__(self, candidate: Candidate, minutes: float) -> None:
        self.candidate = candidate
        self.deadline = time.monotonic() + 60 * minutes
        self.logs = ROOT / "target/accept" / candidate.commit
        self.logs.mkdir(parents=True, exist_ok=True)
        self.running: dict[int, tuple[Job, subprocess.Popen[bytes], float]] = {}

    def outcome(self, job: Job) -> Path:
        return self.logs / f"{job.name}.outcome"

    def log(self, job: Job) -> Path:
        return self.logs / f"{job.name}.log"

    def next_job(self, stages: list[Stage]) -> Job | None:
        """The first shard that fits the budget and may start now, or a build that it needs."""
        running = [job for job, _, _ in self.running.values()]
        for stage in stages:
            left = [job for job in shards(stage) if not self.outcome(job).exists()]
            if left and time.monotonic() + 60 * stage.minutes <= self.deadline:
                missing = [need for need in stage.needs if not self.candidate.has(need)]
                for job in [Job(need, BUILDS[need].run) for need in missing[:1]] or left:
                    if job not in running and may_start(job, running):
                        return job
        return None

    def start(self, job: Job) -> None:
        print(f"== {job.name}: {'running' if job.stage else 'building'}, see {self.log(job)}")
        began = time.monotonic()
        if job.stage:
            seconds = 60 * LIMIT_FACTOR * job.stage.minutes
        else:
            seconds = self.deadline - began
            self.candidate.mark(job.name, is_built=False)
        # When this process dies, `timeout` gets a signal, and passes it on to all that it started.
        line = ["setpriv", "--pdeathsig", "TERM", "timeout", "--kill-after=120", f"{seconds:.3f}"]
        line += (
            ["bash", "-euc", job.command] if job.stage else ["nice", "bash", "-euc", job.command]
        )
        with self.log(job).open("w") as log:
            folder, nothing = self.candidate.folder, subprocess.DEVNULL
            process = subprocess.Popen(line, cwd=folder, stdin=nothing, stdout=log, stderr=log)
        self.running[process.pid] = (job, process, began)

    def finish_one(self, stages: list[Stage]) -> None:
        ended = os.waitid(os.P_ALL, 0, os.WEXITED | os.WNOWAIT)
        assert ended
        job, process, began = self.running.pop(ended.si_pid)
        log = self.log(job).read_text(errors="replace")
        why = problem(process.wait(), log)
        minutes = (time.monotonic() - began) / 60
        if why and not job.stage and time.monotonic() >= self.deadline:
            print(f"== {job.name}: the budget has ended; the next run goes on with this build")
            return
        print(f"== {job.name}: {f'failed: {why}' if why else 'done'}, {minutes:.1f} minutes")
        for row in BELOW_FLOOR.findall(log):
            print(f"== {job.name}: {row}")
        if job.stage:
            self.outcome(job).write_text(json.dumps([why, minutes]))
        elif not why:
            self.candidate.mark(job.name, is_built=True)
        else:
            for shard in (
                it for stage in stages if job.name in stage.needs for it in shards(stage)
            ):
                self.outcome(shard).write_text(json.dumps([f"its build `{job.name}`: {why}", 0]))

    def record(self, stage: Stage) -> Record | None:
        """There is one once a shard has failed, or all have passed."""
        ended = [job for job in shards(stage) if self.outcome(job).exists()]
        outcomes = [json.loads(self.outcome(job).read_text()) for job in ended]
        problems = list(dict.fromkeys(why for why, _ in outcomes if why))
        if not problems and len(ended) < stage.shards:
            return None
        profiles = [BUILDS[need].profile for need in stage.needs]
        record: Record = {
            "commit": self.candidate.commit,
            "date": self.candidate.date,
            "profile": next(filter(None, profiles), "none"),
            "machine": machine(),
            "outcome": "passed",
            "minutes": round(sum(minutes for _, minutes in outcomes)),
        }
        log = "" if problems else "".join(self.log(j).read_text(errors="replace") for j in ended)
        if section := re.search(r"^figure: (.*)", log, re.MULTILINE):
            record["section"] = json.loads(section[1])
        if figures := {k: v for claim in stage.claims for k, v in claim.figures(log).items()}:
            record["figures"] = figures
        keys = {claim.key(name) for claim in stage.claims for name in PLACE.findall(claim.result)}
        if not problems and (keys - figures.keys() or (stage.title and not section)):
            problems = ["it has not printed all its figures"]
        if problems:
            record["outcome"] = f"failed: {'; '.join(problems)}"
        return record

    def run(self, stages: list[Stage]) -> None:
        while True:
            for stage in stages:
                if (record := self.record(stage)) and record != read_records().get(stage.name):
                    write_record(stage.name, record)
                    pages.write()
            while job := self.next_job(stages):
                self.start(job)
            if not self.running:
                return
            self.finish_one(stages)


def main() -> int:
    parser = argparse.ArgumentParser(".ci/accept", description=__doc__)
    parser.add_argument("stages", nargs="*", metavar="STAGE", help=f"of {', '.join(STAGES)}")
    parser.add_argument("--bench", action="store_true", help="all benchmarks instead of all tests")
    parser.add_argument("--candidate", metavar="REVISION", help="default: the last one, or HEAD")
    parser.add_argument("--minutes", type=float, default=1e6, help="start only what fits in these")
    parser.add_argument("--again", action="store_true", help="forget earlier runs on the candidate")
    options = parser.parse_args()
    if unknown := set(options.stages) - STAGES.keys():
        parser.error(f"there is no stage {', '.join(sorted(unknown))}; --help lists them")
    names = options.stages or [
        name for name, stage in STAGES.items() if stage.is_of_bench() == options.bench
    ]

    cache = Path(os.environ["STATOR_CACHE"]).resolve()
    try:
        fcntl.flock(os.open(cache / "candidate.lock", os.O_CREAT), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit("accept: another run uses the candidate")
    candidate = Candidate(cache / "candidate", options.candidate)
    if not git(ROOT, "rev-parse", "HEAD").startswith(candidate.commit):
        print(f"== the candidate {candidate.commit} is not HEAD: --candidate HEAD takes that")
    os.environ.pop("CARGO_TARGET_DIR", None)
    os.environ.update(STATOR_MIRROR="yes", CI="true", PGO="on", CARGO_TERM_COLOR="never")

    def outcome(name: str) -> str:
        record = read_records().get(name)
        return record["outcome"] if record and record["commit"] == candidate.commit else "left"

    run, records = Run(candidate, options.minutes), read_records()
    stages = [STAGES[name] for name in names if options.again or outcome(name) != "passed"]
    for job in (job for stage in stages for job in shards(stage) if options.again):
        run.outcome(job).unlink(missing_ok=True)
    run.run(sorted(stages, key=lambda stage: staleness(records.get(stage.name))))
    outcomes = {name: outcome(name) for name in names}
    outcomes |= {stage.name: "left" for stage in stages if not run.record(stage)}
    for name, text in outcomes.items():
        print(f"{name} on {candidate.commit}: {text}")
    if any(text.startswith("failed") for text in outcomes.values()):
        return 1
    return 3 if "left" in outcomes.values() else 0


if __name__ == "__main__":
    sys.exit(main())
