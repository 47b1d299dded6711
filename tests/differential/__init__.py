"""The differential test against Docker Compose; see docs/TESTING.md."""
