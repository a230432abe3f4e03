# Fake partitions with the same close do not delay the backup of a hung proof.
mesh liar=chain alpha=chain+submitter store=storage/all p1=prover p2=prover
proof 50
lies liar false-announcer
until 6
prover p1 hangs
until 95
posted 1
