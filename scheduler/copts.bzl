"""Compiler options for loops over columns."""

# g++ vectorizes these loops only at -O3, and their comparisons only without floating-point traps. Without
# contraction, every instruction set rounds alike, so scores do not depend on the machine.
VECTORIZED = [
    "-ffp-contract=off",
    "-fno-trapping-math",
] + select({
    "//tools/cc:optimized": ["-O3"],
    "//conditions:default": [],
})
