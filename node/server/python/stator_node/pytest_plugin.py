"""The fixture `stator`. pytest finds this module by itself."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence

import pytest

from . import Database, start


@pytest.fixture
def stator_arguments() -> Sequence[str | os.PathLike[str]]:
    """Options of `stator-node dev`. Override it to give some, such as ["--manifests", FILE]."""
    return []


@pytest.fixture
def stator(
    stator_arguments: Sequence[str | os.PathLike[str]], monkeypatch: pytest.MonkeyPatch
) -> Iterator[Database]:
    """A new database for one test. Clients of AWS SDKs that are made meanwhile use it."""
    with start(*stator_arguments) as database:
        for name, value in database.environment.items():
            monkeypatch.setenv(name, value)
        yield database
