# A flood of fake partitions uses only idle slots and never displaces confirmed partitions.
mesh liar=chain alpha=chain+submitter store=storage/all p1=prover
due 2,9
proof 12
lies liar false-announcer
until 95
posted 2 0
posted 9 1
wasted 0
