# The prover and a submitter die while the proof is held. The other submitter sends it in time.
mesh alpha=chain+submitter beta=chain+submitter even=storage/even odd=storage/odd p1=prover
run 4
crash odd
await result-acknowledged by=p1
crash p1
crash alpha
crash beta
until 50
start beta
until 78
posted 1
skipped 3
