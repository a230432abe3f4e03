# A message signed just before a crash is dropped if peers have signed the partition since.
mesh alpha=chain+submitter beta=chain+submitter store=storage/all p1=prover
chain full
await result-stored by=alpha
run 1
split alpha
await push reason=signed by=alpha
pool drop
crash alpha
heal
await push reason=signed by=beta
start alpha
await displaced reason=superseded by=alpha
chain flows
until 60
posted 1
wasted 0
