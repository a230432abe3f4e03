# After an objection another sector is lost. A new proof would be no better, so the first is sent.
mesh alpha=chain+submitter store=storage/all p1=prover liar=prover*0
until 5
pause p1
lose 5
await announce
# The holder refuses it twice, an epoch apart.
run 5
forge needless-skip by=liar
await reopen by=alpha
resume p1
await release reason=not-better by=p1
until 100
never prove
posted 1
skipped 1
breaks S5 liar mistakes its previous run for a clone
