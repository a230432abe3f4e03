# A proof that takes half the window does not raise the infeasible alarm.
mesh alpha=chain+submitter store=storage/all p1=prover
due 1 2
proof 85
until 160
posted 1
posted 1 1
never alarm reason=infeasible
