# Messages that are outbid are replaced with twice the premium.
mesh alpha=chain+submitter store=storage/all p1=prover
due 2
premium 300
await push reason=signed
await push reason=signed
await replace reason=outbid
await replace reason=outbid
until 60
posted 2
wasted 0
