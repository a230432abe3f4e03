# A message runs out of gas. Its exit code is logged, and the partition is sent at the next nonce.
mesh alpha=chain+submitter store=storage/all p1=prover
gas short
await submission-refused reason=exit-7 by=alpha
await sign by=alpha
await done by=alpha
until 60
posted 1
wasted 1
