"""The cache of dependencies, with the real cargo and small crates that the workspace has too."""

import os
import subprocess
import sys
from pathlib import Path

SCRIPT = Path(__file__).with_name("cached_cargo.py")


def build(clone, dependency, text):
    """Builds a program that prints the text. Returns the crates that were compiled."""
    (clone / "src").mkdir(parents=True, exist_ok=True)
    package = 'package = { name = "app", edition = "2024" }'
    (clone / "Cargo.toml").write_text(f'{package}\ndependencies.{dependency} = "*"\n')
    (clone / "src/main.rs").write_text("fn main() { app::run() }")
    (clone / "src/lib.rs").write_text(f'pub fn run() {{ print!("{text}") }}')
    # Older than all that the cache has.
    os.utime(clone / "src/lib.rs", (0, 0))
    folders = {"STATOR_CACHE": clone.parent / "cache", "CARGO_TARGET_DIR": clone / "target"}
    arguments = ["build", "--offline", "--color=never", f"--manifest-path={clone}/Cargo.toml"]
    log = subprocess.check_output(
        [sys.executable, SCRIPT, "app", *arguments],
        env=os.environ | folders,
        stderr=subprocess.STDOUT,
        text=True,
    )
    assert subprocess.check_output(clone / "target/debug/app", text=True) == text
    return [line.split()[1] for line in log.splitlines() if "Compiling" in line]


def cached(tmp_path):
    units = (tmp_path / "cache/dependencies/.fingerprint").iterdir()
    return {unit.name.rpartition("-")[0] for unit in units}


def test_another_clone_builds_its_own_crates_and_no_dependency(tmp_path):
    # This one has a build script.
    assert build(tmp_path / "one", "httparse", "first") == ["httparse", "app"]
    assert build(tmp_path / "other", "httparse", "second") == ["app"]
    assert cached(tmp_path) == {"httparse"}


def test_a_dependency_that_is_no_longer_used_leaves_the_cache(tmp_path):
    build(tmp_path / "one", "itoa", "first")
    build(tmp_path / "other", "cfg-if", "second")
    assert cached(tmp_path) == {"cfg-if"}
