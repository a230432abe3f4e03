# A mount hangs for six partitions. Each stays with its prover while the mesh waits for the sectors.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover*2 p3=prover
due 6
proof 8
sick odd hanging
await skip reason=prover-idle
never takeover
until 76
posted 6
never alarm reason=infeasible
