# Past the point of no return a backup runs, whatever progress the primary reports.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
proof 75
await prove as=holder
await hedge reason=past-no-return not=$holder
await result-stored by=alpha
until 90
posted 1
wasted 0
