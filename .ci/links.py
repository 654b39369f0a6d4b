"""Finds links between the files of the repository that lead nowhere."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from functools import cache
from pathlib import Path

FENCE = re.compile(r"^ *```.*?^ *```", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\]\(([^)\s]+)\)")
# Alerts, messages and comments name pages from the root.
MENTION = re.compile(r"(?<![\w/.-])docs/[\w/.-]+\.md(?:#[\w.-]*\w)?")


@cache
def anchors(page: Path) -> set[str]:
    """What may follow `#` in a link to it, by the rules of GitHub."""
    text = FENCE.sub("", page.read_text())
    found = set(re.findall(r'<a (?:id|name)="([^"]+)"', text))
    for heading in re.findall(r"^#+ (.*)", text, re.MULTILINE):
        slug = re.sub(r"[^\w -]", "", LINK.sub("", heading).lower()).replace(" ", "-")
        numbered = (f"{slug}-{n}" if n else slug for n in range(len(found) + 1))
        found.add(next(it for it in numbered if it not in found))
    return found


def targets(root: Path, file: Path) -> Iterator[tuple[str, Path]]:
    """Each link of a file, with the path that it leads to."""
    text = file.read_text(errors="replace")
    if file.suffix != ".md":
        yield from ((link, root / link.partition("#")[0]) for link in MENTION.findall(text))
        return
    for link in LINK.findall(re.sub(r"`[^`\n]*`", "", FENCE.sub("", text))):
        if ":" not in link:
            path = link.partition("#")[0]
            yield link, (file.parent / path).resolve() if path else file


def broken(root: Path, files: list[Path]) -> Iterator[str]:
    """A line for each link that leads to no file, or to no heading."""
    # On GitHub, files are two levels below the pages of their repository.
    releases = (root / "../../releases").resolve()
    for file in files:
        for link, target in targets(root, file):
            anchor = link.partition("#")[2]
            if target != releases and not target.exists():
                yield f"{file.relative_to(root)}: {link}: there is no such file"
            elif anchor and target.suffix == ".md" and anchor not in anchors(target):
                yield f"{file.relative_to(root)}: {link}: there is no such heading"


def main(root: Path) -> int:
    listing = ["git", "ls-files", "--cached", "--others", "--exclude-standard", "-z"]
    names = subprocess.run(listing, cwd=root, check=True, capture_output=True, text=True).stdout
    paths = (root / name for name in names.split("\0"))
    problems = list(broken(root, [it for it in paths if it.is_file() and it.stem != "test_links"]))
    sys.stderr.writelines(f"{problem}\n" for problem in problems)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(Path(__file__).resolve().parents[1]))
