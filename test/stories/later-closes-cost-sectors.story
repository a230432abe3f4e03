# A deadline that closes 10 minutes later causes no skips in the earlier one.
mesh alpha=chain+submitter s1=storage/even s2=storage/odd p1=prover
due 1,2
apart 20
proof 10
until 4
crash s2
until 71
start s2
until 115
skipped 0
