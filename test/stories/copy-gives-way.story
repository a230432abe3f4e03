# A backup is dropped for another miner's urgent partition, and both partitions land in time.
mesh a=chain+submitter s1=storage/all p1=prover p2=prover
due 1,1 3
apart 5
proof 85
until 230
never alarm reason=deadline-missed
