# Leases from a member without the prover role are ignored.
mesh alpha=chain+submitter store=storage/all p1=prover*8
due 6
until 5
pause p1
await announce
run 0.1
forge leases by=store
run 0.1
resume p1
run 3
count claim 6 by=p1
until 60
posted 6
wasted 0
breaks S5 store mistakes its previous run for a clone
