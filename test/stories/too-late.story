# A proof that is too slow for the window runs until the close, and the miss raises an alarm.
mesh alpha=chain+submitter store=storage/all p1=prover
proof 60
await prove by=p1
prover p1 hangs
until 84
never release
await release reason=past-close by=p1
await alarm reason=deadline-missed by=alpha
posted 0
