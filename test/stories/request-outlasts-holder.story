# The sectors of a dead holder are reported at the latest start, in time for a proof of the others.
mesh alpha=chain even=storage/even odd=storage/odd p1=prover
mode shadow
proof 20
until 6
crash odd
request alpha 200
run 120
reported 0
run 79
reported 3
answered 1
