"""Which links are broken."""

import links


def test_a_missing_file_or_heading_is_named(tmp_path):
    files = {
        "docs/a.md": "# `One`, two\n## Same\n## Same\n```sh\n# comment\n```\n[up](../../../releases)",
        "README.md": "[a](docs/a.md#one-two) [b](docs/a.md#same-1) [c](https://example.com/x)"
        " `[d](code)` [e](docs/a.md#comment) [f](docs/b.md) [g](#top)",
        "alerts.yaml": "one: docs/a.md#same\ntwo: docs/a.md#same-2.",
    }
    (tmp_path / "docs").mkdir()
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    assert list(links.broken(tmp_path, [tmp_path / name for name in files])) == [
        "README.md: docs/a.md#comment: there is no such heading",
        "README.md: docs/b.md: there is no such file",
        "README.md: #top: there is no such heading",
        "alerts.yaml: docs/a.md#same-2: there is no such heading",
    ]
