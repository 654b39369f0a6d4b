"""`.ci/accept` in a small repository whose stages are lines of bash."""

import json
import os
import shutil
import subprocess
import time
from pathlib import Path

import pytest

HERE = Path(__file__).parent
HEAD = """
pages = { readme = ["{a/writes} writes"], evidence = "", benchmarks = "" }
builds.program = { run = "echo build >>$NOTES; cp source program", profile = "plain" }
builds.broken = { run = "false" }
"""
COUNT = "echo evidence: writes=600 ms=$STATOR_SHARD"
VOID = "void: others took 20.0 % of the cores"


class Repository:
    def __init__(self, folder):
        self.root, self.notes = folder / "clone", folder / "notes"
        self.variables = os.environ | {"STATOR_CACHE": str(folder), "NOTES": str(self.notes)}
        shutil.copytree(HERE, self.root / ".ci")
        for pages in ("internals", "reference"):
            (self.root / "docs" / pages).mkdir(parents=True)
        (self.root / "README.md").write_text("<!-- figures -->\n<!-- end of figures -->\n")
        (self.root / ".ci/acceptance/records.json").write_text("{}")
        (self.root / ".gitignore").write_text("/target\n")
        self.notes.touch()
        self.run("git", "init", "--quiet")
        self.commit("first")

    def run(self, *line):
        return subprocess.run(line, cwd=self.root, env=self.variables, check=False).returncode

    def commit(self, source):
        (self.root / "source").write_text(f"{source}\n")
        self.run("git", "add", "source", ".gitignore")
        self.run("git", "-c", "user.name=a", "-c", "user.email=a@a.test", "commit", "-qm", source)

    def stages(self, **stages):
        """Each is a script, or a script and fields."""
        text = HEAD
        for name, stage in stages.items():
            script, fields = stage if isinstance(stage, tuple) else (stage, {})
            line = f"bash -ec 'echo $STAGE.$STATOR_SHARD >>$NOTES; {script}'"
            fields = {"needs": ["program"], "minutes": 0.5, "arguments": line} | fields
            text += f"[stages.{name}]\n"
            text += "".join(f"{key} = {json.dumps(value)}\n" for key, value in fields.items())
            result = "{writes} writes, {max ms} ms" if name == "a" else "fine"
            text += f'claims = [{{ claim = "It holds", result = "{result}" }}]\n'
        (self.root / ".ci/acceptance/stages.toml").write_text(text)

    def accept(self, *arguments):
        """The exit code, and what has run."""
        self.notes.write_text("")
        return self.run(".ci/accept", *arguments), self.notes.read_text().split()

    def page(self, name="docs/internals/evidence.md"):
        return (self.root / name).read_text()


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def until(condition):
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def test_shards_add_up_and_a_page_that_is_edited_fails_the_lint(repository):
    repository.stages(a=(COUNT, {"shards": 2}))
    assert repository.accept() == (0, ["build", "a.1", "a.2"])
    assert "| It holds | 1,200 writes, 2 ms | a |" in repository.page()
    assert "- 1,200 writes\n" in repository.page("README.md")
    assert repository.accept() == (0, [])
    check = ["python3", ".ci/acceptance/pages.py", "--check"]
    assert repository.run(*check) == 0
    (repository.root / "README.md").write_text(repository.page("README.md").replace("1,2", "1,3"))
    assert repository.run(*check) == 1


@pytest.mark.parametrize(
    ("stage", "why"),
    [
        (f"{COUNT}; exit 7", "exit code 7"),
        (f'{COUNT}; echo "  skipped: only root may"', "skipped: only root may"),
        ("echo evidence: writes=1", "it has not printed all its figures"),
        (f'{COUNT}; echo "figure: [\\"{VOID}\\"]"', VOID),
        (("tail -f /dev/null", {"minutes": 0.01}), "over its time limit"),
        ((COUNT, {"needs": ["broken"]}), "its build `broken`: exit code 1"),
    ],
)
def test_a_failure_has_a_row_and_stops_no_other_stage(repository, stage, why):
    repository.stages(a=stage, b="true")
    assert repository.accept()[0] == 1
    assert f"| **failed: {why}** | a |\n| It holds | fine | b |" in repository.page()
    assert f"**failed: {why}**" in repository.page("README.md")
    assert repository.accept() == (1, [])


def test_the_stalest_stage_that_fits_runs_first_and_the_others_are_left(repository):
    repository.stages(a=COUNT, b="true", long=("true", {"minutes": 31}))
    assert repository.accept("a") == (0, ["build", "a.1"])
    repository.commit("second")
    arguments = ["--candidate", "HEAD", "--minutes", "30"]
    assert repository.accept(*arguments) == (3, ["build", "b.1", "a.1"])
    assert "| **never run** | long |" in repository.page()


def test_a_long_benchmark_runs_with_the_tests(repository):
    long = ("true", {"title": "Long", "long": True})
    repository.stages(a=COUNT, short=("true", {"title": "Short"}), long=long)
    assert repository.accept("--bench")[1] == ["build", "short.1"]
    assert repository.accept()[1] == ["a.1", "long.1"]


def test_a_killed_run_ends_its_stage_and_goes_on_with_the_same_candidate(repository, tmp_path):
    pid = tmp_path / "pid"
    hang = f"if [[ $STATOR_SHARD = 2 && ! -e {pid} ]]; then echo $$ >{pid}; tail -f /dev/null; fi"
    repository.stages(a=(f"{hang}; cat program >>$NOTES; {COUNT}", {"shards": 2}))
    with subprocess.Popen(".ci/accept", cwd=repository.root, env=repository.variables) as runner:
        until(lambda: pid.exists() and pid.read_text())
        runner.kill()
    until(lambda: not Path(f"/proc/{pid.read_text().strip()}/cwd").exists())
    repository.commit("second")
    assert repository.accept() == (0, ["a.2", "first"])
    assert "1,200 writes" in repository.page()


def test_a_stage_that_waits_runs_beside_one_that_computes_and_not_beside_one_alone(repository):
    wait = "until grep -q a.1 $NOTES; do sleep 0.01; done; echo waited >>$NOTES"
    repository.stages(b=(wait, {"kind": "waits"}), c=("true", {"kind": "alone"}), a=COUNT)
    code, notes = repository.accept()
    assert (code, notes[-2:]) == (0, ["waited", "c.1"])
