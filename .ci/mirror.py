"""Runs a command in a copy of this clone that all clones share: mirror.py COMMAND...

Cargo compares sources by their times and their path, so a new clone would build everything again.
The copy has a fixed path, and a file there is written only if its content differs. One command
runs at a time. Files that it writes among the sources are copied back.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

# In the copy, these lead to those of the clone. So reports stay with the clone.
LINKED = (".git", ".venv", "target")
IGNORED = (*LINKED, "data", "stator-data")
# Cargo never deletes what is outdated. Above this, the next build begins anew.
LARGEST_BYTES = 20 << 30


def files(folder: Path, ignored: tuple[str, ...] = IGNORED) -> Iterator[Path]:
    for path in folder.iterdir():
        if path.name not in (*ignored, "__pycache__"):
            yield from files(path, ()) if path.is_dir() else [path]


def times(folder: Path) -> dict[Path, int]:
    return {path.relative_to(folder): path.lstat().st_mtime_ns for path in files(folder)}


def copy(source: Path, destination: Path) -> None:
    """Gives the destination the present time, unless it is equal already."""
    if destination.is_dir():
        shutil.rmtree(destination)
    if not destination.exists() or source.read_bytes() != destination.read_bytes():
        destination.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, destination)
    shutil.copymode(source, destination)


def update(clone: Path, mirror: Path) -> None:
    names = {path.relative_to(clone) for path in files(clone) if path.is_file()}
    for name in times(mirror).keys() - names:
        (mirror / name).unlink()
    for folder, _, _ in os.walk(mirror, topdown=False):
        if not os.listdir(folder):
            os.rmdir(folder)
    for name in names:
        copy(clone / name, mirror / name)
    (clone / "target").mkdir(exist_ok=True)
    for link in LINKED:
        (mirror / link).unlink(missing_ok=True)
        (mirror / link).symlink_to(clone / link)


def main(clone: Path, home: Path, command: list[str]) -> int:
    mirror, target = home / "source", home / "target"
    home.mkdir(parents=True, exist_ok=True)
    with (home / "lock").open("w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print(f"waiting for another command that uses {home}", file=sys.stderr)
            fcntl.flock(lock, fcntl.LOCK_EX)
        if sum(path.lstat().st_size for path in target.glob("*/deps/*")) > LARGEST_BYTES:
            shutil.rmtree(target)
        mirror.mkdir(exist_ok=True)
        update(clone, mirror)
        before = times(mirror)
        variables = {"STATOR_MIRROR": "yes", "CARGO_TARGET_DIR": str(target), "PWD": str(mirror)}
        done = subprocess.run(command, cwd=mirror, env=os.environ | variables, check=False)
        for name, _ in times(mirror).items() - before.items():
            copy(mirror / name, clone / name)
        return done.returncode


if __name__ == "__main__":
    cache = Path(os.environ["STATOR_CACHE"]).resolve()
    sys.exit(main(Path(__file__).resolve().parents[1], cache / "build", sys.argv[1:]))
