# A holder refuses sectors during a disk outage and retracts the refusal afterwards.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
sick odd refusing
await skip reason=refused-by-all-holders
await result-stored by=alpha
well odd
until 100
posted 1
skipped 0
