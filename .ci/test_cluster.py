"""What the scripts of `e2e/cluster` share."""

import os
import subprocess
from pathlib import Path

LIB = Path(__file__).parent.parent / "e2e/cluster/lib"


def test_a_step_ends_at_its_first_failure_and_shows_it(tmp_path):
    script = """
        source "$1"
        lay_out() { echo began; cat no-such-file; echo went on; }
        step prepare true
        step "lay out" lay_out
        echo went on
    """
    done = subprocess.run(
        ["bash", "-c", script, "bash", LIB],
        env=os.environ | {"STATOR_CACHE": str(tmp_path)},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 1
    assert "no-such-file" in done.stderr
    assert '"lay out" failed' in done.stderr
    assert "went on" not in done.stdout + done.stderr
