# A dead prover's partition is taken over once the surviving prover has a free slot.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
due 4
proof 15
await prove by=p1
await prove by=p2
run 3
crash p2
await presume-dead by=p1 peer=p2
run 3
never takeover
why p1 no-free-slot 2
await takeover by=p1 reason=holder-dead peer=p2
until 80
posted 4
wasted 0
