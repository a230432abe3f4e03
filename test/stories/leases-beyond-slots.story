# A one-slot prover claims everything. Only two of its leases count, and only until they are slow.
mesh alpha=chain+submitter store=storage/all p1=prover*8 liar=prover*1
due 6
until 5
pause p1
pause liar
await announce
run 0.1
forge leases by=liar
run 0.1
resume p1
run 3
count claim 4 by=p1
await hedge by=p1 reason=slow
await hedge by=p1 reason=slow
until 60
posted 6
wasted 0
