# Near the close, an underpriced message is replaced sooner.
mesh alpha=chain+submitter store=storage/all p1=prover
due 1
proof 158
await push reason=signed
fee 3000
until 86
posted 1
wasted 0
