"""The shared copy, with the real Cargo."""

import os

import mirror

MANIFEST = '[package]\nname = "greet"\nedition = "2021"\n[workspace]\n'


def clone(path, greeting):
    (path / "src").mkdir(parents=True)
    (path / "Cargo.toml").write_text(MANIFEST)
    (path / "src/main.rs").write_text(f'fn main() {{ print!("{greeting}") }}')
    # Older than any build: in a shared target directory Cargo would take it for built.
    os.utime(path / "src/main.rs", (0, 0))
    return path


def test_an_equal_clone_builds_nothing_and_another_never_gets_its_program(tmp_path, capfd):
    for name, greeting, is_built in [("a", "hi", True), ("b", "hi", False), ("c", "ho", True)]:
        source = clone(tmp_path / name, greeting)
        assert mirror.main(source, tmp_path / "cache", ["cargo", "run", "--offline"]) == 0
        printed = capfd.readouterr()
        assert (printed.out, "Compiling" in printed.err) == (greeting, is_built)


def test_deleted_files_go_and_written_ones_come_back_beside_edits_meanwhile(tmp_path):
    source, cache = clone(tmp_path / "clone", "hi"), tmp_path / "cache"
    (source / "node/target").mkdir(parents=True)
    (source / "node/target/lib.rs").touch()
    assert mirror.main(source, cache, ["test", "-f", "node/target/lib.rs"]) == 0
    (source / "node/target/lib.rs").unlink()
    script = f"test ! -e node && echo new >page.md && echo edited >{source}/Cargo.toml; exit 3"
    assert mirror.main(source, cache, ["sh", "-c", script]) == 3
    assert (source / "page.md").read_text() == "new\n"
    assert (source / "Cargo.toml").read_text() == "edited\n"
