# A message is done only five epochs after inclusion, because a reorg could revert it.
mesh alpha=chain+submitter store=storage/all p1=prover
await included by=alpha
run 7
never done
await done by=alpha reason=confirmed within=20
posted 1
