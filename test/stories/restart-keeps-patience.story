# A restarted submitter does not mistake its stored message for a stuck one.
mesh alpha=chain+submitter beta=chain+submitter store=storage/all p1=prover
chain full
await push reason=signed
await adopt
run 2
crash alpha
crash beta
fee 900
start alpha
start beta
until 33
never replace
never alarm reason=submission-stuck
await replace
chain flows
until 60
posted 1
wasted 0
