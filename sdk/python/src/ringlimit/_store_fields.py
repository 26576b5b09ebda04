"""The fields with which a store tells the nodes what its library knows. This module does no I/O."""

import re

from ._keys import fit
from ._types import Json, Limit

# A check with this limit reports a denial that no count has caused. It is always denied, and keeps no count.
CLOSED_LIMIT = Limit(name="store-denial", algorithm="fixed_window", limit=0, window="1s", on_failure="deny")

_MAX_LABEL_LENGTH = 64
_MAX_LABELS = 100  # an application may give each user another rate
_OTHER_LABEL = "other limits"


class StoreFields:
    """Adds the fields to requests, and keeps the number of different labels small."""

    def __init__(self) -> None:
        self._labels: dict[str, str] = {}

    def add(self, plain: Json, client: str, label: str) -> Json:
        """Return the request's fields with the client's own key, and the limit's name for people."""
        fields = {**plain, "limit": {**plain["limit"]}}
        if client:
            fields["client"] = fit(client)
        if label:
            fields["limit"]["label"] = self.fit_label(label)
        return fields

    def fit_label(self, label: str) -> str:
        if label not in self._labels and len(self._labels) < _MAX_LABELS:
            self._labels[label] = re.sub("[^ -~]", "?", label[:_MAX_LABEL_LENGTH])
        return self._labels.get(label, _OTHER_LABEL)
