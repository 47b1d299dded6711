"""Compares JSON documents."""


def flatten(value, path=""):
    """All plain values, as "/path/to/it=value"."""
    if not isinstance(value, (dict, list)):
        return {f"{path}={value}"}
    members = value.items() if isinstance(value, dict) else enumerate(value)
    return {leaf for key, one in members for leaf in flatten(one, f"{path}/{key}")}
