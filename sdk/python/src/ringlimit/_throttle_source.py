"""Reads the source of a throttle's methods. A method without source counts as a method that calls nothing."""

import ast
import inspect
from collections.abc import Iterator
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any

from django.core.cache import cache as default_cache
from django.core.cache import caches

_CACHE_EXPORTS = {"cache": default_cache, "caches": caches}


class Method:
    """The calls that a method makes, and what can be known about their operands before the method runs."""

    def __init__(self, function: FunctionType) -> None:
        self.name = function.__name__
        self._globals = function.__globals__
        self._nodes = _parse(function.__code__)
        self._parameters = {node.arg for node in self._nodes if isinstance(node, ast.arg)}
        self._parameters.update(function.__code__.co_freevars)  # those of an enclosing function hide globals too
        self.has_source = bool(self._nodes)
        self.calls = [node for node in self._nodes if isinstance(node, ast.Call)]

    def called_functions(self) -> list[str]:
        """Return the text of each function that is called, such as "self.cache.get"."""
        return [ast.unparse(call.func) for call in self.calls]

    def calls_on(self, cache: Any) -> Iterator[tuple[str, ast.Call]]:
        """Yield the calls that reach this cache of Django's without self.cache, with the names of their methods."""
        for call in self.calls:
            if isinstance(call.func, ast.Attribute) and _is_same_cache(self._value(call.func.value), cache):
                yield call.func.attr, call

    def is_throttle_key(self, expression: ast.expr) -> bool:
        origin = self._origin(expression)
        if isinstance(origin, ast.Call):
            return ast.unparse(origin.func).endswith(".get_cache_key")
        return ast.unparse(origin) == "self.key"

    def _value(self, expression: ast.expr) -> object:
        """Return the value of a global variable or of an expression such as caches["bans"], or else None."""
        match self._origin(expression):
            case ast.Name(name) if name not in self._parameters and not self._assignments(name):
                return self._cache_imports().get(name, self._globals.get(name))
            case ast.Subscript(ast.Name("caches"), ast.Constant(alias)) if alias in caches.settings:
                return caches[alias]
        return None

    def _cache_imports(self) -> dict[str, object]:
        """Return the names that the method itself imports from Django's cache module."""
        imported: dict[str, object] = {}
        for node in self._nodes:
            if isinstance(node, ast.ImportFrom) and node.module == "django.core.cache":
                for alias in node.names:
                    imported[alias.asname or alias.name] = _CACHE_EXPORTS.get(alias.name)
        return imported

    def _origin(self, expression: ast.expr) -> ast.expr:
        """Replace a local variable with its value, if it is assigned only once."""
        if not isinstance(expression, ast.Name):
            return expression
        targets = self._assignments(expression.id)
        for node in self._nodes:
            if isinstance(node, ast.Assign) and node.targets == targets:
                return node.value
        return expression

    def _assignments(self, name: str) -> list[ast.Name]:
        names = (node for node in self._nodes if isinstance(node, ast.Name))
        return [node for node in names if node.id == name and isinstance(node.ctx, ast.Store)]


def methods_of(base: type) -> Iterator[Method]:
    """Yield the methods that the class itself defines."""
    for member in vars(base).values():
        if type(member) in (FunctionType, classmethod, staticmethod):
            function = inspect.unwrap(member)
            if isinstance(function, FunctionType):
                yield Method(function)


@lru_cache(maxsize=1024)  # some views define a subclass for each request
def _parse(code: CodeType) -> list[ast.AST]:
    try:
        source = inspect.getsource(code)
        tree = ast.parse("if True:\n" + source if source[:1].isspace() else source)
    except Exception:  # the source may be missing, or may have changed since it was imported
        return []
    return list(ast.walk(tree))


def _is_same_cache(one: object, other: object) -> bool:
    """Django's variable cache is only a proxy for the default cache."""
    if one is default_cache:
        one = caches["default"]
    if other is default_cache:
        other = caches["default"]
    return one is not None and one is other
