# A change to watch mode ends the running proof. A change back to active mode saves the deadline.
mesh alpha=chain+submitter store=storage/all p1=prover
proof 10
await prove by=p1
mode watch
await release reason=not-due by=p1 within=2
until 40
never sign
mode active
until 60
posted 1
