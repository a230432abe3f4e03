# An announcement with false sector update flags raises an alarm, is proven last and is never submitted.
mesh a1=chain+submitter a2=chain store=storage/all p1=prover
await announce by=a1
forge flags by=a2
await alarm reason=announcement-differs by=a1
await claim by=p1
await result-stored by=a1
await claim by=p1
count result-stored 1 by=a1
until 40
count sign 1
posted 1
wasted 0
breaks S5 a2 mistakes its previous run for a clone
