"""Marks each stage with its name, and puts the stages in order."""

import os
from collections.abc import Iterator

import pytest

from tests.stages import ALL, ORDER, SIDE_BY_SIDE, USUAL
from tests.stages.build import build_programs, restore_dependencies
from tests.stages.shell import new_run


def name_of(item: pytest.Item) -> str:
    return item.name.removeprefix("stage_")


def pytest_configure(config: pytest.Config) -> None:
    for name in ORDER:
        config.addinivalue_line("markers", f"{name}: a stage")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    if unmatched := {name_of(item) for item in items} - set(ORDER):
        raise pytest.UsageError(f"tests/stages/__init__.py does not list {unmatched}")
    items.sort(key=lambda item: ORDER.index(name_of(item)))
    for item in items:
        item.add_marker(name := name_of(item))
        if name in ALL:
            item.add_marker("usual" if name in USUAL else "slow")


@pytest.fixture(scope="session", autouse=True)
def whole_run(request: pytest.FixtureRequest) -> Iterator[None]:
    """`.ci/run` begins one run for all its calls of pytest. Called by hand, pytest begins its own."""
    if "STOCKMESH_CI_WORK" in os.environ:
        yield
        return
    with new_run([name_of(item) for item in request.session.items]):
        restore_dependencies()
        yield


@pytest.fixture(autouse=True)
def built(request: pytest.FixtureRequest) -> None:
    """No stage may replace a program that another one runs."""
    if name_of(request.node) in SIDE_BY_SIDE:
        build_programs()
