"""How the figures of tests become rows."""

import evidence
import pytest

CLAIM = {"claim": "Nothing is lost", "test": "kills", "result": "{writes} writes, {max ms} ms"}
LOG = "evidence: kills writes=900 ms=7\nevidence: other writes=1 ms=99\nevidence: kills writes=200 ms=3"


def test_a_stage_replaces_its_rows_with_the_figures_of_its_tests(monkeypatch):
    monkeypatch.setattr(evidence, "CLAIMS", {"crash": [CLAIM], "fuzz": []})
    head = "|---|---|---|---|---|\n"
    other = "| Fuzz | 0 | then | fuzz | `a` |\n"
    page = head + other + "| Old | 1 | then | crash | `a` |\n"
    row = "| Nothing is lost | 1,100 writes, 7 ms | today | crash | `b` |\n"
    assert evidence.with_stage(page, "crash", LOG, "today", "b") == head + row + other


def test_a_claim_without_figures_is_no_evidence():
    with pytest.raises(SystemExit, match="no test has printed"):
        evidence.result(CLAIM, "evidence: kills writes=900")
