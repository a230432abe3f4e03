# Storage returns when a fast and a slow prover can just repeat all proofs, and they do.
mesh alpha=chain+submitter s1=storage/even s2=storage/odd p0=prover p1=prover
speed p0 24
speed p1 48
due 3
until 4
crash s2
until 50
start s2
until 87
posted 3
skipped 0
