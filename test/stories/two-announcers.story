# Only the two best-ranked of three chain nodes announce, which is enough for the other nodes.
mesh a1=chain+submitter a2=chain a3=chain store=storage/all p1=prover
await announce
await claim by=p1 within=2
run 10
count announce 2
until 40
posted 1
