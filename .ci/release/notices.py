"""Writes what a program is made of: notices.py PROGRAM DIR [FILE...]

DIR gets THIRD-PARTY-LICENSES.txt, with the texts that the crates of the program ship, and
sbom.cdx.json, their list in CycloneDX. FILE are files of this machine that go into an image beside
the program. Their packages are added, if Debian's tools know them.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).parents[2]
PACKAGES = {
    "stator-node": "stator-server",
    "stator-operator": "stator-operator",
    "stator": "stator-cli",
}
# At any depth: some crates have the sources of a C library, with its own licence.
LICENCE_FILE = re.compile(r"(?i)(licen[cs]e|copying|copyright|notice)(?!.*\.(rs|py|sh|c|h)$)")


@dataclass(frozen=True, order=True)
class Component:
    """A crate, or a package of the system."""

    name: str
    version: str
    url: str
    licence: str | None
    texts: tuple[Path, ...]

    def entry(self) -> dict[str, object]:
        """Its form in CycloneDX."""
        licences = [{"expression": self.licence}] if self.licence else []
        names = {"name": self.name, "version": self.version, "purl": self.url}
        return {"type": "library", **names, "licenses": licences}


def output(*command: str) -> str:
    """What a command prints."""
    return subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True).stdout


def crates(package: str) -> tuple[str, list[Component]]:
    """The version of a package of ours, and the crates of others that it links on this machine."""
    # Only `tree` resolves features as the build of this one package does.
    tree = output(
        "cargo", "tree", "--locked", f"-p={package}", "-e=normal,no-proc-macro", "--prefix=none"
    )
    linked = set(re.findall(r"(?m)^(\S+) v(\S+)", tree))
    host = f"--filter-platform={output('rustc', '--print=host-tuple').strip()}"
    known = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", host))
    found = []
    for crate in known["packages"]:
        name, version = crate["name"], crate["version"]
        if crate["source"] and (name, version) in linked:
            files = sorted(Path(crate["manifest_path"]).parent.rglob("*"))
            texts = tuple(it for it in files if LICENCE_FILE.match(it.name) and it.is_file())
            # Old crates write "MIT/Apache-2.0".
            licence = crate["license"] and re.sub(r" ?/ ?", " OR ", crate["license"])
            url = f"pkg:cargo/{name}@{version.replace('+', '%2B')}"
            found.append(Component(name, version, url, licence, texts))
    return dict(linked)[package], sorted(found)


def system_packages(files: list[str]) -> list[Component]:
    """The packages that have installed these files."""
    if not files or not shutil.which("dpkg-query"):
        return []
    # The list of a package may have either name of a file below /lib.
    paths = {os.path.realpath(file) for file in files}
    paths |= {path.removeprefix("/usr") for path in paths}
    search = ["dpkg-query", "--search", *paths]
    owners = subprocess.run(search, capture_output=True, text=True, check=False).stdout
    vendor = output("sh", "-c", '. /etc/os-release && echo "$ID"').strip()
    found = []
    for owner in sorted(set(re.findall(r"(?m)^(\S+): /", owners))):
        name = owner.split(":")[0]
        version = output("dpkg-query", "--show", "--showformat=${Version}", owner)
        copyright_file = Path("/usr/share/doc", name, "copyright")
        text = copyright_file.read_text(errors="replace") if copyright_file.exists() else ""
        named = map(Path, sorted(set(re.findall(r"/usr/share/common-licenses/[\w.-]*\w", text))))
        texts = tuple(it for it in [copyright_file, *named] if it.is_file())
        url = f"pkg:deb/{vendor}/{name}@{version.replace('+', '%2B')}"
        found.append(Component(name, version, url, None, texts))
    return found


def licence_texts(program: str, components: list[Component]) -> str:
    """The components, and then each text once, below the components that ship it."""
    shipped: dict[str, list[str]] = {}
    lines = [f"{program} contains the standard library of Rust (MIT OR Apache-2.0), and:\n"]
    for it in components:
        lines.append(f"{it.name} {it.version}: {it.licence or 'see below'}")
        for path in it.texts:
            shipped.setdefault(path.read_text(errors="replace").strip(), []).append(it.name)
    for text, names in shipped.items():
        lines.append(f"\n{'=' * 80}\n{', '.join(sorted(set(names)))}\n{'=' * 80}\n{text}")
    return "\n".join(lines) + "\n"


def main(program: str, folder: str, *files: str) -> None:
    version, components = crates(PACKAGES[program])
    components += system_packages(list(files))
    own = {"name": program, "version": version, "licenses": [{"expression": "Apache-2.0"}]}
    bill = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": {"type": "application", **own}},
        "components": [it.entry() for it in components],
    }
    Path(folder).mkdir(parents=True, exist_ok=True)
    Path(folder, "sbom.cdx.json").write_text(json.dumps(bill, indent=1) + "\n")
    Path(folder, "THIRD-PARTY-LICENSES.txt").write_text(licence_texts(program, components), "utf-8")


if __name__ == "__main__":
    main(*sys.argv[1:])
