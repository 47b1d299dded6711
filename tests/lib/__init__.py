"""Shared by the end-to-end tests, the demo and the benchmarks: boards made of namespaces, their LAN, and clients."""
