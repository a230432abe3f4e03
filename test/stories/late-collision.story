# Storage returns at the last moment, and both provers claim the same partition. One yields, and proves the other.
mesh alpha=chain+submitter s1=storage/even s2=storage/odd p0=prover p1=prover
speed p0 24
speed p1 24
due 2
until 4
crash s2
until 62
start s2
until 87
posted 2
skipped 0
