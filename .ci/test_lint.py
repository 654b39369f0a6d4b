"""`.ci/lint` with the real linters, in a repository of a few new files."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

HERE = Path(__file__).parent
UNTYPED_PYTHON = "def twice(n):\n    return 2 * n\n"
UNTYPED_JAVASCRIPT = "export const twice = (n) => 2 * n;\n"
GO = 'package main\n\nimport "fmt"\n\nfunc main() { fmt.Printf("%d", 1) }\n'


def lint(root, files):
    for extension, program in {".js": "npm", ".go": "go"}.items():
        is_needed = any(name.endswith(extension) for name in files)
        if is_needed and not shutil.which(program) and os.environ.get("CI") != "true":
            pytest.skip(f"there is no {program}")
    subprocess.run(["git", "init", "--quiet", root], check=True)
    shutil.copytree(HERE, root / ".ci")
    base = {".gitignore": "/.ci\n/target\n", "go.mod": "module example.test\n"}
    for name, text in (base | files).items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text)
    done = subprocess.run(root / ".ci/lint", capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def test_clean_files_tests_without_types_and_exempt_files_pass(tmp_path):
    files = {
        "main.go": GO,
        "page.js": "/** @param {number} n */\n" + UNTYPED_JAVASCRIPT,
        "page.test.js": UNTYPED_JAVASCRIPT,
        "e2e/new client.py": UNTYPED_PYTHON,
        "e2e/clients/counter.py": "import os\n",
    }
    code, output = lint(tmp_path, files)
    assert code == 0, output


@pytest.mark.parametrize(
    ("name", "text", "finding"),
    [
        pytest.param("tool", "#!/bin/sh\nrm $1\n", "SC2086", id="shellcheck"),
        pytest.param("e2e/tool", "#!/usr/bin/env python3\nimport os\n", "F401", id="ruff"),
        pytest.param("test_new.py", "a=1\n", "+a = 1", id="ruff-format"),
        pytest.param("new.py", UNTYPED_PYTHON, "no-untyped-def", id="mypy"),
        pytest.param("new.test.js", "const unused = 1;\n", "no-unused-vars", id="eslint"),
        pytest.param("new.js", UNTYPED_JAVASCRIPT, "TS7006", id="tsc"),
        pytest.param("main.go", GO.replace(", 1", ",1"), "+func main", id="gofmt"),
        pytest.param("main.go", GO.replace("%d", "%s"), "wrong type", id="vet"),
    ],
)
def test_a_fault_in_a_new_file_is_named(tmp_path, name, text, finding):
    code, output = lint(tmp_path, {name: text})
    assert code == 1
    assert finding in output
