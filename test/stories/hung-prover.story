# A proof stalled for twice its usual time is cancelled, and another prover takes over.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
# Enough partitions to leave the other prover no idle slot for a backup.
due 8
await prove by=p1
await prove by=p1
prover p1 hangs
await release reason=prover-hung by=p1
await takeover reason=holder-released by=p2 peer=p1
