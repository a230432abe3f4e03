# A node that was down while its peers posted reports no missed deadline.
mesh alpha=chain+submitter beta=chain+submitter store=storage/all p1=prover
due 2
await announce
crash alpha
until 130
posted 2
start alpha
run 60
never alarm reason=deadline-missed
