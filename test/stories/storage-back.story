# When the holder of missing sectors returns, the partition is claimed again and nothing is skipped.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover
run 4
crash odd
await release reason=holders-exhausted
until 20
start odd
await claim by=p1 within=3
await result-stored by=alpha
until 60
posted 1
skipped 0
