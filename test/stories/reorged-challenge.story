# A reorg changes the challenge. The obsolete proof is cancelled, and all partitions land in time.
mesh alpha=chain+submitter beta=chain+submitter store=storage/all p1=prover
due 3
proof 48
await prove
reorg 4
until 110
posted 3
