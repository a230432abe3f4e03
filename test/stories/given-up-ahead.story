# Sectors given up before the deadline are skipped without a wait, even after restarts. Readable ones are proven.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover p2=prover
run 4
crash odd
give-up even 0 1 3 5
run 1
crash even
crash alpha
start even
start alpha
await skip reason=given-up within=25
until 32
posted 1
skipped 3
