"""PyYAML, from Debian's python3-yaml if this Python has none. It runs on any Python, without its part in C."""

import sys

sys.path.append("/usr/lib/python3/dist-packages")
try:
    import yaml
finally:
    sys.path.pop()

__all__ = ["yaml"]
