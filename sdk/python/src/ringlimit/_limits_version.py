"""Importing this module refuses a version of the limits library that the storages do not work with."""

import re

import limits


def _check(version: str) -> None:
    numbers = tuple(int(number) for number in re.findall(r"[0-9]+", version)[:2])
    is_unknown = numbers[:1] in ((), (0,))  # a checkout of the library reports no real version
    if not is_unknown and not (4, 1) <= numbers < (6,):
        raise ImportError(f"ringlimit needs limits>=4.1,<6, but limits {version} is installed")


_check(limits.__version__)
