# Losing a quarter of the provers is the smallest loss that counts as a split. Their leases stay live.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover p3=prover p4=prover p5=prover p6=prover p7=prover p8=prover p9=prover p10=prover p11=prover p12=prover
due 12
proof 40
await prove
run 4
split p10 p11 p12
run 25
count prove 12
never takeover
never hedge
heal
until 70
posted 12
wasted 0
