# A backup continues while the next deadline can wait, and saves its partition when the primary fails.
mesh a=chain+submitter s1=storage/all p1=prover p2=prover
due 1 2
proof 48
sick s1 offline
until 46
well s1
await prove as=FIRST
until 67
crash $FIRST
until 160
posted 1 0
posted 1 1
