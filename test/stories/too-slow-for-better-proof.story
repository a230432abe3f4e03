# A prover that would end after the hold leaves the better proofs to its faster peers.
mesh a=chain+submitter s1=storage/even s2=storage/odd p0=prover p1=prover p2=prover
speed p0 16
speed p1 32
speed p2 60
due 3
until 4
crash s2
until 58
start s2
until 87
posted 3
skipped 0
