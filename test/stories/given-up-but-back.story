# A storage node that returns before the message is sent saves its sectors, although they were given up.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
proof 20
run 4
crash odd
give-up even 1 3 5
await result-stored by=alpha
until 26
start odd
until 60
posted 1
skipped 0
