# A holder objects but cannot deliver. The provers try again only after a pause, and the original result is sent.
mesh alpha=chain+submitter store=storage/all p1=prover*2 p2=prover liar=prover*0
until 5
pause p1
pause p2
await announce
run 0.1
forge needless-skip by=liar
await object by=store
await reopen by=alpha
lose 0
resume p1
resume p2
await release reason=objection-unfounded
run 18
count release 2 reason=objection-unfounded
until 100
count reopen 1 by=alpha
posted 1
skipped 1
breaks S5 liar mistakes its previous run for a clone
