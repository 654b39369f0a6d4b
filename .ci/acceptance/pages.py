"""Writes the pages that are made of records: pages.py. With --check, fails if one differs."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator

from stages import DATA, PLACE, ROOT, STAGES, Claim, Record, read_records

README_FIGURES = re.compile(r"(?<=<!-- figures -->\n).*?(?=<!-- end of figures -->)", re.DOTALL)


def table(header: list[str], rows: Iterable[list[str]]) -> str:
    lines = [f"| {' | '.join(row)} |\n" for row in (header, *rows)]
    return "".join([lines[0], "|---" * len(header) + "|\n", *lines[1:]])


def problem(record: Record | None) -> str:
    """Why a stage has no figures. Empty if it has passed."""
    outcome = record["outcome"] if record else "never run"
    return "" if outcome == "passed" else f"**{outcome}**"


def result(claim: Claim, record: Record | None) -> str:
    figures = record.get("figures", {}) if record else {}
    filled = PLACE.sub(lambda place: figures.get(claim.key(place[1]), "uncounted"), claim.result)
    return problem(record) or filled


def evidence(records: dict[str, Record]) -> str:
    stages = [stage for stage in STAGES.values() if stage.claims]
    claims = [
        [claim.claim, result(claim, records.get(stage.name)), stage.name]
        for stage in stages
        for claim in stage.claims
    ]
    runs = [
        [stage.name, f"`{run['commit']}`", run["date"][:10], run["profile"], run["machine"]]
        for stage in stages
        if (run := records.get(stage.name))
    ]
    return (
        f"{DATA['pages']['evidence']}\n{table(['claim', 'result', 'stage'], claims)}\n## Runs\n\n"
        + table(["stage", "commit", "date of the commit", "build", "machine"], runs)
    )


def benchmarks(records: dict[str, Record]) -> Iterator[str]:
    yield DATA["pages"]["benchmarks"]
    for stage in (stage for stage in STAGES.values() if stage.title):
        yield f"## {stage.title}\n"
        record = records.get(stage.name)
        if record is None or problem(record):
            yield table(["figure", "result"], [["all", problem(record)]])
        else:
            header, *rows = record["section"]["table"]
            yield f"{table(header, rows)}\n{record['section']['method']}\n"
        if record:
            run = f"Commit `{record['commit']}` of {record['date'][:10]}"
            yield f"{run}; build: {record['profile']}; {record['machine']}.\n"


def readme_line(template: str, records: dict[str, Record]) -> str:
    """A place is `{STAGE/FIGURE}`. A benchmark's figure is a row, without its interval."""
    for place in PLACE.findall(template):
        name, _, figure = place.partition("/")
        if why := problem(records.get(name)):
            return f"- The latest run of `{name}`: {why}.\n"
        record = records[name]
        rows = record["section"]["table"] if "section" in record else []
        figures = record.get("figures") or {row[0]: row[1].partition(" (")[0] for row in rows}
        template = template.replace(f"{{{place}}}", figures[figure])
    return f"- {template}\n"


def texts() -> dict[str, str]:
    records = read_records()
    figures = "".join(readme_line(line, records) for line in DATA["pages"]["readme"])
    return {
        "docs/internals/evidence.md": evidence(records),
        "docs/reference/BENCHMARKS.md": "\n".join(benchmarks(records)),
        "README.md": README_FIGURES.sub(lambda _: figures, (ROOT / "README.md").read_text()),
    }


def write() -> None:
    for name, text in texts().items():
        (ROOT / name).write_text(text)


if __name__ == "__main__":
    if sys.argv[1:] != ["--check"]:
        write()
    if stale := [name for name, text in texts().items() if (ROOT / name).read_text() != text]:
        sys.exit(f"{', '.join(stale)}: not as the records say; `make fix` writes these again")
