"""Fails if the importable parley_server breaks a program written against the latest release.

python3 python_api.py            compare it with the baseline of the latest release
python3 python_api.py --print    print its baseline

A baseline has one fact a line. Each must still hold, and a released function must not require another argument.
"""

import inspect
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from types import UnionType
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints, is_typeddict

import parley_server

SPECIAL_METHODS = {"__init__", "__enter__", "__exit__", "__aenter__", "__aexit__"}


def alternatives(hint: Any) -> tuple[Any, ...]:
    return get_args(hint) if get_origin(hint) in (Union, UnionType) else (hint,)


def shape(hint: Any) -> str:
    """Spell a type without modules, which can move, and without the values of a Literal, which can grow."""
    if len(alternatives(hint)) > 1:
        return " | ".join(sorted(map(shape, alternatives(hint))))
    name = getattr(hint, "__name__", str(hint))
    if get_origin(hint) in (None, Literal):
        return name
    return f"{name}[{', '.join(map(shape, get_args(hint)))}]"


def literals(hint: Any) -> list[object]:
    return list(get_args(hint)) if get_origin(hint) is Literal else [value for part in get_args(hint) for value in literals(part)]


def type_facts(subject: str, hint: Any) -> Iterator[str]:
    yield f"{subject}: {shape(hint)}"
    yield from (f"{subject}: can be {value!r}" for value in literals(hint))


def function_facts(name: str, function: Callable[..., Any]) -> Iterator[str]:
    signature = inspect.signature(function, eval_str=True)
    yield f"{name}: {'coroutine' if inspect.iscoroutinefunction(function) else 'function'}"
    yield from type_facts(f"{name}()", signature.return_annotation)
    for position, p in enumerate(signature.parameters.values()):
        if p.kind in (p.VAR_POSITIONAL, p.VAR_KEYWORD):
            yield f"{name}: {p.kind.description}"
        elif p.name != "self":
            subject = f"{name}({p.name})"
            if p.default is p.empty:
                yield f"{subject}: required"
            if p.kind != p.KEYWORD_ONLY:
                yield f"{subject}: {p.kind.description} {position}"
            for hint in alternatives(p.annotation):  # a parameter can gain some
                yield from type_facts(subject, hint)


def class_facts(name: str, cls: type) -> Iterator[str]:
    yield f"{name}: class"
    yield from (f"{name}: extends {base.__name__}" for base in cls.__mro__[:-1] if base.__module__ == "builtins")
    for field, hint in get_type_hints(cls, include_extras=True).items():
        if not field.startswith("_"):
            yield from type_facts(f"{name}.{field}", hint)
    if not is_typeddict(cls):
        for member, value in inspect.getmembers(cls, lambda value: inspect.isfunction(value) or isinstance(value, property)):
            if member in SPECIAL_METHODS or not member.startswith("_"):
                yield from facts(f"{name}.{member}", value)


def facts(name: str, value: Any) -> Iterator[str]:
    if inspect.ismodule(value):
        for member, cls in inspect.getmembers(value, is_typeddict):
            yield from class_facts(f"{name}.{member}", cls)
    elif inspect.isclass(value):
        yield from class_facts(name, value)
    elif isinstance(value, property):
        yield from type_facts(name, get_type_hints(value.fget)["return"])
    else:
        yield from function_facts(name, value)


def breaks(released: set[str], current: set[str]) -> list[str]:
    subjects = {fact.partition(": ")[0] for fact in released}
    lost = [f"removed or changed: {fact}" for fact in released - current if not fact.endswith(": required")]
    required = [f"new: {fact}" for fact in current - released if fact.endswith(": required") and fact.partition("(")[0] in subjects]
    return sorted(lost + required)


def main() -> None:
    current = {fact for name in parley_server.__all__ for fact in facts(name, getattr(parley_server, name))}
    if sys.argv[1:] == ["--print"]:
        print(*sorted(current), sep="\n")
        return
    testdata = Path(__file__).parent / "testdata"
    release = (testdata / "releases").read_text().splitlines()[-1].split()[0]
    if found := breaks(set((testdata / release / "server-python.txt").read_text().splitlines()), current):
        sys.exit("\n".join([f"incompatible with parley_server {release}:", *found]))


if __name__ == "__main__":
    main()
