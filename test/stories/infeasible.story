# An overload raises an alarm, and the mesh proves as much as it can.
mesh alpha=chain+submitter store=storage/all p1=prover
due 6
proof 60
await alarm by=alpha reason=infeasible
until 85
posted 2
