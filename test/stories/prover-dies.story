# A prover process crashes. The lease is released, and the partition is claimed again at once.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
await prove as=holder
run 1
prover $holder dies
await release reason=native-died by=$holder
await takeover reason=holder-released not=$holder peer=$holder within=4
await result-stored by=alpha
until 40
posted 1
wasted 0
