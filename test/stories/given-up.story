# The operator gives up the lost sectors on a storage node. The held proof is sent at once.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
run 4
crash odd
await result-stored by=alpha
until 35
give-up even 1 3
until 40
never sign
give-up even 5
await sign within=3
# The alarm ends within a second, before the proof lands.
run 1
posted 0
alarms alpha unbacked-skip 0
until 45
posted 1
skipped 3
