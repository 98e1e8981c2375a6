# The two checks to run before a commit. Scripts/README.md lists all scripts.
.PHONY: check format

check:
	Scripts/check

format:
	Scripts/format
