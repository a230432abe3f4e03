# Leases across a long split do not count as slow. Their results arrive when it heals.
mesh alpha=chain+submitter p6=prover p1=prover p2=prover p3=prover p4=prover p5=prover store=storage/all p7=prover p8=prover
due 7
proof 22
await prove
run 4
split p3 p4 p5 p6
run 80
never hedge
heal
run 20
count prove 7
until 60
posted 7
wasted 0
