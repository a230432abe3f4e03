# One of two storage nodes is lost. One prover proves the rest early, and the proof is held until close - 12.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
run 4
crash odd
await release reason=holders-exhausted as=FIRST
run 25
never skip
await skip reason=prover-idle by=$FIRST within=15
await result-stored by=alpha
await alarm by=alpha reason=unbacked-skip
held alpha 73
held p1 73
until 72
never sign
until 76
posted 1
alarms alpha unbacked-skip 0
alarms alpha many-skips 0
until 87
alarms p1 many-skips 0
skipped 3
wasted 0
count release 1
never takeover
never alarm reason=infeasible
