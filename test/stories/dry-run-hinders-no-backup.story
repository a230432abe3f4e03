# A dry run is also preempted for the backup of a hung proof.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
proof 40
await prove as=holder
prover $holder hangs
dry-run alpha
run 25
dry-run alpha
run 25
dry-run alpha
run 25
dry-run alpha
await hedge
until 95
posted 1
