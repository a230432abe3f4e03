# Two provers back up a dead one. Only one of them drops its copy for another miner's partition.
mesh a=chain+submitter s1=storage/all p1=prover p2=prover p3=prover
due 1,1
apart 10
proof 94
await prove as=FIRST
until 12
crash $FIRST
until 115
posted 1 0
posted 1 1
