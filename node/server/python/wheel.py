"""Puts `stator-node` into the wheel: the one that STATOR_NODE names, or one that cargo builds."""

import os
import platform
import re
import subprocess
import sys
import sysconfig
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# The libraries that every machine of a manylinux tag has (PEP 600).
EVERYWHERE = re.compile(r"(libc|libm|libdl|librt|libpthread|libgcc_s|ld-linux[\w-]*)\.so\.\d+")


class Program(BuildHookInterface[Any]):
    """The hook that hatchling calls."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Names the file that pip puts beside its own programs, and the machines that run it."""
        program = self.program()
        build_data["tag"] = f"py3-none-{platform_tag(program)}"
        build_data["shared_scripts"] = {str(program): "stator-node"}
        # An archive of a release has them there.
        notices = program.parent / "licenses" / "stator-node"
        if notices.is_dir():
            build_data["force_include"][str(notices)] = "stator_node/licenses"

    def program(self) -> Path:
        """The program, which is built unless there is one."""
        if named := os.environ.get("STATOR_NODE"):
            return Path(named)
        root = Path(self.root)
        build = ["cargo", "build", "--release", "--locked", "--package", "stator-server"]
        subprocess.run(build, cwd=root, check=True)
        return Path(os.environ.get("CARGO_TARGET_DIR", root / "target")) / "release" / "stator-node"


def platform_tag(program: Path) -> str:
    """The oldest systems that can run it."""
    if sys.platform == "darwin":
        return f"macosx_11_0_{platform.machine()}"
    read = ["readelf", "--dynamic", "--version-info", str(program)]
    needs = subprocess.run(read, check=True, capture_output=True, text=True).stdout
    versions = [int(minor) for minor in re.findall(r"GLIBC_2\.(\d+)", needs)]
    libraries = re.findall(r"\(NEEDED\).*\[(.*)\]", needs)
    if versions and all(map(EVERYWHERE.fullmatch, libraries)):
        return f"manylinux_2_{max(versions)}_{platform.machine()}"
    return sysconfig.get_platform().replace("-", "_").replace(".", "_")
