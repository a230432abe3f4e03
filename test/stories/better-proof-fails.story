# The prover of the better proof hangs. The held proof is still sent six epochs before the close.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover
proof 10
run 4
crash odd
await result-stored by=alpha
until 71
prover p1 hangs
start odd
until 78
held alpha 79
until 82
posted 1
skipped 3
