"""The live tests, which pytest runs. No file imports another."""
