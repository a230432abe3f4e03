# A prover that reconnects after the latest start waits briefly for its holders instead of skipping.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover
until 5
split p1
until 75
heal
until 100
posted 1
skipped 0
