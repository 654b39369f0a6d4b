"""The stages of `stages.toml`, and their records in `records.json`."""

from __future__ import annotations

import json
import re
import shlex
import tomllib
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal, NotRequired, TypedDict

ROOT = Path(__file__).resolve().parents[2]
RECORDS = Path(__file__).with_name("records.json")
PLACE = re.compile(r"\{([^}]+)\}")

Kind = Literal["computes", "waits", "alone"]


class Section(TypedDict):
    """What `stator-bench` prints. The first row of the table is its header."""

    method: str
    table: list[list[str]]


class Record(TypedDict):
    """The latest run of a stage. `date` is that of the commit."""

    commit: str
    date: str
    profile: str
    machine: str
    outcome: str
    minutes: NotRequired[int]
    figures: NotRequired[dict[str, str]]
    section: NotRequired[Section]


@dataclass(frozen=True)
class Build:
    run: str
    through: str = ""
    profile: str = ""


@dataclass(frozen=True)
class Claim:
    claim: str
    result: str = "all tests pass"
    test: str = ""

    def key(self, place: str) -> str:
        """The name of one of its figures in a record."""
        return f"{self.test} {place}".strip()

    def figures(self, log: str) -> dict[str, str]:
        """Each as the sum or the maximum over the lines that have them all. Empty if none has."""
        wanted = {place: place.removeprefix("max ") for place in PLACE.findall(self.result)}
        texts = re.findall(f"evidence: {re.escape(self.test)}(.*)", log)
        lines = [dict(re.findall(r"(\S+)=(\S+)", text)) for text in texts]
        lines = [line for line in lines if set(wanted.values()) <= line.keys()]

        def value(place: str) -> str:
            values = [line[wanted[place]] for line in lines]
            if not all(re.fullmatch(r"[\d.]+", text) for text in values):
                return ", ".join(values)
            number = (sum if place == wanted[place] else max)(map(float, values))
            return f"{number:,.2f}".rstrip("0").rstrip(".")

        return {self.key(place): value(place) for place in wanted if lines}


@dataclass(frozen=True)
class Stage:
    """See the head of `stages.toml`."""

    name: str
    needs: list[str]
    minutes: float
    kind: Kind = "computes"
    shards: int = 1
    counts: str = ""
    arguments: str = ""
    filter: str = ""
    title: str = ""
    long: bool = False
    claims: list[Claim] = field(default_factory=list)

    def __post_init__(self) -> None:
        assert self.kind in ("computes", "waits", "alone"), f"{self.name}: unknown kind"
        assert self.shards == 1 or self.minutes <= 20, f"{self.name}: it needs more shards"
        assert self.title or self.claims, f"{self.name}: it would have no row"

    def is_of_bench(self) -> bool:
        return bool(self.title) and not self.long

    def command(self, shard: int) -> str:
        """A line for bash."""
        chain = [self.counts, *(BUILDS[need].through for need in self.needs)]
        words = [f"env {link}" for link in chain if link] + [self.arguments]
        words += ["--filterset", shlex.quote(self.filter)] if self.filter else []
        variables = f"STAGE={self.name} STATOR_SHARD={shard} STATOR_SHARDS={self.shards}"
        return f"export {variables}; {' '.join(words)}"


DATA = tomllib.loads(Path(__file__).with_name("stages.toml").read_text())
BUILDS = {name: Build(**fields) for name, fields in DATA["builds"].items()}
STAGES = {
    name: Stage(name, **fields | {"claims": [Claim(**row) for row in fields.get("claims", [])]})
    for name, fields in DATA["stages"].items()
}


def read_records() -> dict[str, Record]:
    records: dict[str, Record] = json.loads(RECORDS.read_text())
    return records


def write_record(name: str, record: Record) -> None:
    """Replaces the file whole, and leaves out the records of stages that are gone."""
    records = read_records() | {name: record}
    kept = {name: records[name] for name in STAGES if name in records}
    scratch = RECORDS.with_suffix(".new")
    scratch.write_text(json.dumps(kept, indent=1, ensure_ascii=False) + "\n")
    scratch.replace(RECORDS)
