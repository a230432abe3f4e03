# An overloaded node waits longer than a healthy one before it presumes a holder dead.
mesh alpha=chain+submitter store=storage/all p1=prover
proof 40
await prove by=p1
busy store 30
pause p1
await presume-dead by=alpha peer=p1 reason=silent
run 10
never presume-dead by=store
await presume-dead by=store peer=p1 reason=silent
