"""A commit that is checked out in the cache, with what is built of it."""

from __future__ import annotations

import subprocess
from pathlib import Path

from stages import ROOT


def git(folder: Path, *arguments: str) -> str:
    done = subprocess.run(["git", *arguments], cwd=folder, stdout=subprocess.PIPE, check=False)
    if done.returncode:
        raise SystemExit(f"accept: git {' '.join(arguments)} has failed")
    return done.stdout.decode().strip()


class Candidate:
    """It stays until another revision is named, so that work can go on in the clone."""

    def __init__(self, folder: Path, revision: str | None) -> None:
        self.folder = folder
        frozen = folder / "target/commit"
        if revision or not frozen.exists():
            commit = git(ROOT, "rev-parse", "--verify", f"{revision or 'HEAD'}^{{commit}}")
            frozen.parent.mkdir(parents=True, exist_ok=True)
            frozen.unlink(missing_ok=True)
            git(folder, "init", "--quiet")
            git(folder, "fetch", "--quiet", "--update-shallow", str(ROOT), commit)
            # Files that are equal keep their times, so Cargo builds only what has changed.
            git(folder, "checkout", "--quiet", "--force", "--detach", commit)
            frozen.write_text(commit)
        self.commit = frozen.read_text()[:12]
        self.date = git(folder, "show", "--no-patch", "--format=%cI")

    def has(self, build: str) -> bool:
        mark = self.folder / f"target/{build}.built"
        return mark.exists() and mark.read_text() == self.commit

    def mark(self, build: str, *, is_built: bool) -> None:
        (self.folder / f"target/{build}.built").write_text(self.commit if is_built else "")
