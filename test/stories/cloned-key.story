# A prover whose key is used elsewhere raises an alarm and stops claiming. The others finish the work.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
due 8
await prove by=p1
forge clone by=p1
await alarm by=p1 reason=key-cloned
count claim 1 by=p1
until 80
count claim 1 by=p1
posted 8
wasted 0
breaks S5 p1 mistakes its previous run for a clone
