# In standby mode the mesh sends only near the close.
mesh alpha=chain+submitter store=storage/all p1=prover
mode standby
await result-stored by=alpha
until 64
never sign
until 75
posted 1
