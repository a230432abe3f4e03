# A partition with no readable sector raises an alarm and is not retried in a loop.
mesh alpha=chain+submitter store=storage/all p1=prover
lose 0 1 2 3 4 5
await alarm reason=nothing-left-to-prove by=p1
await release reason=nothing-left-to-prove by=p1
until 95
alarms p1 nothing-left-to-prove 0
never skip
never prove
posted 0
