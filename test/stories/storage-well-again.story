# A holder that unknowingly served corrupt data is retried after it recovers.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
run 4
sick odd lying
await release reason=holders-exhausted
run 5
well odd
await result-stored by=alpha within=30
until 60
posted 1
skipped 0
