# After the latest start, a holder that cannot tell yet is still asked again while the deadline allows.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover
proof 2
until 5
split p1
sick odd hanging
until 76
heal
await claim
run 6
well odd
until 90
never skip
posted 1
