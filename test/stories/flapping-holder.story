# A prover yields at most three times to a peer that keeps claiming and releasing.
mesh alpha=chain+submitter store=storage/all p1=prover liar=prover
lies liar flapper
await yield by=p1 peer=liar
await result-stored by=p1
count yield 3 by=p1
until 40
posted 1
wasted 0
