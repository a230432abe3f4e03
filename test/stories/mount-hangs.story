# While a mount hangs, one prover keeps asking and then proves the rest. The provers do not swap the partition.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
sick odd hanging
await release reason=holders-exhausted as=FIRST
await skip reason=prover-idle by=$FIRST
until 76
posted 1
skipped 3
never takeover
never alarm reason=infeasible
