# A storage node returns, objects and fails again. When it returns for good, its sectors are still saved.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover
run 4
crash odd
await result-stored by=alpha
pause p1
start odd
await reopen by=alpha
crash odd
resume p1
await release reason=objection-unfounded
until 60
start odd
until 80
posted 1
skipped 0
