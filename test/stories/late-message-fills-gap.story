# A reverted message for a closed deadline is pushed again, because later messages wait for its nonce.
mesh alpha=chain+submitter store=storage/all p1=prover
due 1 2
await result-stored by=alpha
pause alpha
until 78
resume alpha
await done
await sign
reorg 12
await push reason=fills-gap by=alpha
until 120
posted 0 0
posted 1 1
wasted 1
