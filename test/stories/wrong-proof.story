# A prover never publishes its own invalid proof. It releases the lease, and another prover takes over.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
await prove as=holder
prover $holder lies
await release reason=own-proof-does-not-verify by=$holder
never result-refused
await takeover reason=holder-released not=$holder
await result-stored not=$holder
until 40
posted 1
wasted 0
