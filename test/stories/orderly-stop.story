# A graceful shutdown releases leases at once.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
proof 20
await prove as=holder
run 2
stop $holder
await release reason=node-stops by=$holder
await takeover reason=holder-released not=$holder peer=$holder within=3
never presume-dead
await result-stored not=$holder
until 60
posted 1
wasted 0
