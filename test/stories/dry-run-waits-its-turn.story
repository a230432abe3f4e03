# A dry run waits for a queued real partition, even one that closes later.
mesh alpha=chain+submitter store=storage/all p1=prover
due 4 2
proof 10
until 67
dry-run alpha
until 100
never release
count prove 9
