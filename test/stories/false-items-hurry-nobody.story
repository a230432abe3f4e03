# Fake partitions do not cause skips during a 40 s storage outage.
mesh liar=chain alpha=chain+submitter s1=storage/even s2=storage/odd p1=prover p2=prover
due 6
proof 12
lies liar false-announcer
until 4
lazy s2
sick s2 offline
until 25
well s2
until 95
posted 6
skipped 0
