"""Print what each public module of the installed package exports, with the attributes of its classes."""

import importlib
import inspect
import pkgutil

import postrider

for path in ["postrider", *(found.name for found in pkgutil.walk_packages(postrider.__path__, "postrider."))]:
    if "._" in path:
        continue
    module = importlib.import_module(path)
    for name in getattr(module, "__all__", []):
        print(path, name)
        for base in getattr(getattr(module, name), "__mro__", []):
            if base.__module__.startswith("postrider"):
                for attribute in [*vars(base), *inspect.get_annotations(base)]:
                    if not attribute.startswith("_"):
                        print(path, f"{name}.{attribute}")
