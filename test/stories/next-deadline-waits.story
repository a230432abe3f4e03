# Work for the next deadline is preempted to back up a hung proof that closes soon, and the partition behind it.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
due 6 2
proof 10
sick store offline
until 44
well store
await prove by=p1
prover p1 hangs
await release by=p2 reason=earlier-close-first
until 95
posted 6
