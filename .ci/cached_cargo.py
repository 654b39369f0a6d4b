"""Runs cargo, with built dependencies from a cache: cached_cargo.py NAME ARGUMENT...

A clone that has built nothing yet gets a copy of the cache. After the command, the cache holds
exactly the dependencies that the last command of each NAME has used in this clone, so it does not
grow. Cargo decides by its own fingerprints what of the copy is fresh.

Our own crates are never cached. Cargo compares them by the times of their files, and they contain
the path of their clone.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from fcntl import LOCK_EX, flock
from pathlib import Path

# Cargo has the hash of a unit of work in the names of all its files, in these folders.
FOLDERS = (".fingerprint", "build", "deps")
HASH = re.compile(r"-([0-9a-f]{16})(?:[./]|$)")
# The folder with one list of hashes for each NAME.
LISTS = "dependency-units"


@contextmanager
def locked(cache: Path) -> Iterator[None]:
    """Keeps other clones from the cache."""
    cache.parent.mkdir(parents=True, exist_ok=True)
    with cache.with_suffix(".lock").open("w") as lock:
        flock(lock, LOCK_EX)
        yield


def listed(folder: Path) -> set[str]:
    """The hashes of all lists in a folder of builds."""
    return {unit for file in folder.glob(f"{LISTS}/*") for unit in file.read_text().split()}


def copy_dependencies(source: Path, destination: Path) -> None:
    """Replaces the destination by the listed units of the source, whole or not at all."""
    units = listed(source)
    paths = [
        path.relative_to(source)
        for folder in FOLDERS
        for path in source.glob(f"{folder}/*")
        if units.intersection(HASH.findall(path.name))
    ]
    scratch = destination.with_suffix(".unfinished")
    shutil.rmtree(scratch, ignore_errors=True)
    new = scratch / "new"
    new.mkdir(parents=True)
    subprocess.run(["cp", "-a", "--parents", LISTS, *paths, new], cwd=source, check=True)
    if destination.exists():
        destination.rename(scratch / "old")
    new.rename(destination)
    shutil.rmtree(scratch)


def run_cargo(command: str, *arguments: str) -> tuple[set[str], bool]:
    """Returns the hashes of the dependencies, and whether all were fresh. Exits if cargo fails."""
    line = ["cargo", command, "--message-format=json-render-diagnostics", *arguments]
    done = subprocess.run(line, stdout=subprocess.PIPE, check=False)
    if done.returncode != 0:
        sys.exit(done.returncode)
    units: set[str] = set()
    are_fresh = True
    for message in map(json.loads, done.stdout.splitlines()):
        if message.get("package_id", "").startswith("registry+"):
            are_fresh &= message.get("fresh", True)
            for path in [*message.get("filenames", []), message.get("out_dir", "")]:
                units.update(HASH.findall(path)[-1:])
    return units, are_fresh


def main(name: str, *arguments: str) -> None:
    cache = Path(os.environ["STATOR_CACHE"]).resolve() / "dependencies"
    built = Path(os.environ.get("CARGO_TARGET_DIR", "target")).resolve() / "debug"
    # Only all at once: crates of two builds may not fit each other.
    with locked(cache):
        if cache.exists() and not built.exists():
            print(f"copying built dependencies from {cache}", file=sys.stderr)
            copy_dependencies(cache, built)
    units, are_fresh = run_cargo(*arguments)
    (built / LISTS).mkdir(exist_ok=True)
    (built / LISTS / name).write_text("\n".join(sorted(units)))
    with locked(cache):
        if not (are_fresh and units <= listed(cache)):
            copy_dependencies(built, cache)


if __name__ == "__main__":
    main(*sys.argv[1:])
