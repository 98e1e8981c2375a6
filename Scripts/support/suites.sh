# shellcheck shell=bash disable=SC2034
# Groups of the main package's Swift tests, as regular expressions for --filter and --skip.

# Searches through many seeds. Scripts/test runs them only with --all.
long_suites='\.\w*(Simulation|Scenario|Crash)Tests/|CorpusTests/.*near the corpus'
# The other tests keep all threads busy, and beside them sessions would expire.
session_suites='Aviary(Admin|Client|Recipes|Server|Testing)Tests\.'
