# A holder reboots for 15 epochs while the only slot is busy. None of its sectors are skipped.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover
due 4
proof 40
until 31
crash odd
until 46
start odd
until 95
posted 4
skipped 0
