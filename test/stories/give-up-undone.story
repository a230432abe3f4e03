# Another node undoes a give-up, so the proof is held again.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
run 4
crash odd
give-up even 1 3 5
await result-stored by=alpha
held alpha no
take-back p2 3
until 60
held alpha 73
start odd
until 75
posted 1
skipped 0
