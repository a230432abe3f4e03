# A holder that cannot tell at first and has the proofs 20 s later is asked again. Nothing is skipped.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
sick odd hanging
await claim
run 20
well odd
await result-stored by=alpha within=20
never skip
