"""`./dev acceptance` tests real boards over ssh (docs/internals/design/code.md#acceptance). It uses only the library of Python 3.8."""
