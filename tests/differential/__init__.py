"""The differential test against Docker Compose; see docs/internals/testing.md."""
