"""Writes what a stage of `.ci/accept` has found into the page: evidence.py STAGE LOG COMMIT.

Tests print lines `evidence: NAME FIGURE=VALUE ...`. Each claim of `claims.toml` becomes a row.
"""

from __future__ import annotations

import re
import subprocess
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).parents[1]
PAGE = ROOT / "docs/internals/evidence.md"
CLAIMS: dict[str, list[dict[str, str]]] = tomllib.loads((ROOT / ".ci/claims.toml").read_text())
PLACE = re.compile(r"\{(max )?([^}]+)\}")


def result(claim: dict[str, str], log: str) -> str:
    """Its result, with the sum or the maximum of each figure over the lines that have them all."""
    wanted = {figure for _, figure in PLACE.findall(claim["result"])}
    texts = re.findall(f"evidence: {re.escape(claim.get('test', ''))}(.*)", log)
    lines = [dict(re.findall(r"(\S+)=(\S+)", text)) for text in texts]
    lines = [line for line in lines if wanted <= line.keys()]
    if wanted and not lines:
        sys.exit(f"no test has printed the figures of this claim: {claim}")

    def value(place: re.Match[str]) -> str:
        values = [line[place[2]] for line in lines]
        if not all(re.fullmatch(r"[\d.]+", it) for it in values):
            return ", ".join(values)
        number = (max if place[1] else sum)(map(float, values))
        return f"{number:,.2f}".rstrip("0").rstrip(".")

    return PLACE.sub(value, claim["result"])


def with_stage(page: str, stage: str, log: str, date: str, commit: str) -> str:
    """The page with new rows for a stage. All rows are in the order of the claims."""
    head, rule, table = page.partition("|---|---|---|---|---|\n")
    rows = [row for row in table.splitlines() if f"| {stage} | `" not in row]
    for claim in CLAIMS[stage]:
        found = result(claim, log)
        rows.append(f"| {claim['claim']} | {found} | {date} | {stage} | `{commit[:12]}` |")
    rows.sort(key=lambda row: list(CLAIMS).index(row.split(" | ")[-2]))
    return head + rule + "".join(f"{row}\n" for row in rows)


def main(stage: str, log: str, commit: str) -> None:
    show = ["git", "show", "--no-patch", "--format=%cs", commit]
    date = subprocess.run(show, check=True, capture_output=True, text=True).stdout.strip()
    text = Path(log).read_text(errors="replace")
    PAGE.write_text(with_stage(PAGE.read_text(), stage, text, date, commit))


if __name__ == "__main__":
    main(*sys.argv[1:])
