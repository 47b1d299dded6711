"""`./dev acceptance` tests real boards over ssh (docs/decisions/0102-acceptance.md). It uses only the library of Python 3.8."""
