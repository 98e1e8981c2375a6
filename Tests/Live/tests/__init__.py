"""The live tests, which pytest runs, in one package for each group. No file imports another."""
