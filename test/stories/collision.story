# Both sides of a split claim a partition. After it heals, the prover with less progress yields.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
proof 30
await prove as=holder
split $holder
await takeover reason=holder-dead not=$holder
heal
await yield reason=other-lease-wins not=$holder peer=$holder within=5
await release reason=other-lease-wins not=$holder
await result-stored by=$holder
until 60
posted 1
wasted 0
