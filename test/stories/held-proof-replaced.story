# The storage node returns while the proof with skips is held. The full proof replaces it.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
run 4
crash odd
await result-stored by=alpha
until 70
start odd
await result-stored by=alpha reason=better
held alpha no
alarms alpha unbacked-skip 0
until 80
posted 1
skipped 0
