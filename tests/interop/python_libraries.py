"""Tells whether scripts/interop has installed the libraries of a theme."""

import importlib.util


def has_libraries(*modules):
    return all(map(importlib.util.find_spec, modules))
