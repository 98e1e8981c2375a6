"""The section `features`: the CPU time of everything that a user can call, at two sizes. `rows` has the list."""
