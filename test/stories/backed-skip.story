# A lost sector is skipped after its only holder fails to read it in two epochs.
mesh alpha=chain+submitter store=storage/all p1=prover
lose 2
await claim by=p1
await skip reason=refused-by-all-holders by=p1
never object
await result-stored by=alpha
until 100
posted 1
skipped 1
