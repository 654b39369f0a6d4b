"""What the last line of a run counts."""

import report


def run(tmp_path, capsys, *cases):
    file = tmp_path / "junit.xml"
    rows = "".join(f'<testcase classname="it" name="{n}">{body}</testcase>' for n, body in cases)
    file.write_text(f"<testsuites><testsuite>{rows}</testsuite></testsuites>")
    return report.main([file]), capsys.readouterr().out.splitlines()


def test_a_skipped_test_is_not_counted_as_passed(tmp_path, capsys):
    code, lines = run(
        tmp_path,
        capsys,
        ("sums", "<system-out>    skipped: 7,\n</system-out>"),
        ("mounts", "<system-out>running 1 test\nskipped: only root may\n</system-out>"),
        ("java", "<system-err>skipped: no mvn\n</system-err>"),
        ("lints", '<skipped message="no npm"/>'),
    )
    assert code == 0
    assert lines[-4:] == [
        "skipped: it mounts: only root may",
        "skipped: it java: no mvn",
        "skipped: it lints: no npm",
        "1 passed, 0 failed, 3 skipped",
    ]


def test_a_failure_counts_although_a_part_was_skipped(tmp_path, capsys):
    failed = "<failure/><system-err>skipped: no mvn</system-err>"
    code, lines = run(tmp_path, capsys, ("good", ""), ("bad", failed), ("killed", "<error/>"))
    assert (code, lines[-1]) == (1, "1 passed, 2 failed, 0 skipped")


def test_a_failure_comes_with_its_panic(tmp_path, capsys):
    printed = "thread 'bad' panicked at a.rs:1:2:\nerrors=3\nstack backtrace:\n  0: main"
    _, lines = run(tmp_path, capsys, ("bad", f"<failure/><system-err>{printed}</system-err>"))
    assert lines[-3:-1] == ["failed: it bad a.rs:1:2:", "errors=3"]


def test_a_test_that_ran_twice_fails_the_run(tmp_path, capsys):
    code, lines = run(tmp_path, capsys, ("same", ""), ("same", ""))
    assert (code, lines[-2]) == (1, "ran 2 times: it same")


def test_no_tests_or_a_missing_report_fail_the_run(tmp_path, capsys):
    assert run(tmp_path, capsys)[0] == 1
    assert run(tmp_path, capsys, ("good", ""))[0] == 0
    assert report.main([tmp_path / "junit.xml", tmp_path / "missing.xml"]) == 1


def test_the_times_of_slow_tests_are_kept(tmp_path, monkeypatch):
    monkeypatch.setenv("STATOR_TIMES", str(tmp_path / "times"))
    file = tmp_path / "junit.xml"
    cases = '<testcase classname="it" name="a" time="7.2"/><testcase name="b" time="0.1"/>'
    file.write_text(f"<testsuite>{cases}</testsuite>")
    report.main([file])
    assert (tmp_path / "times").read_text().split("\t")[1:] == ["test", "it a", "7\n"]
