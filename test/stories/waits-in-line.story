# A stream may be queued for longer than the stall timeout without ending the gather.
mesh alpha=chain+submitter store=storage/all p1=prover
line store 35
await claim by=p1
await result-stored by=alpha within=60
never release
never skip
until 60
posted 1
skipped 0
wasted 0
