# The limit of three yields to a flapping peer applies across partitions.
mesh alpha=chain+submitter store=storage/all p1=prover liar=prover
due 3
lies liar flapper
await yield by=p1 peer=liar
until 85
count yield 3 by=p1
posted 3
wasted 0
