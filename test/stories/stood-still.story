# A pause that outlasts a deadline does not distort a prover's estimates for the next ones.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
due 4 4
proof 10
await prove by=p1
run 1
pause p1
until 88
resume p1
await prove by=p1
until 245
posted 4 1
posted 4 2
posted 4 3
