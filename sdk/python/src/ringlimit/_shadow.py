"""Shadow limits, which count requests, but never deny, delay or fail any. This module does no I/O."""

from collections.abc import Mapping
from typing import Any

from ._options import to_flag


def is_shadow(request: Mapping[str, Any] | None) -> bool:
    """Report whether the request has a shadow limit. The request may be invalid."""
    limit = request.get("limit") if request else None
    if not isinstance(limit, Mapping) or "shadow" not in limit:
        return False
    try:
        return to_flag("shadow", limit["shadow"])
    except ValueError:
        return False
