# A request that has queued for ten minutes still waits for a holder that restarts.
mesh alpha=chain store=storage/all p1=prover
mode shadow
until 6
slots p1 0
request alpha 2100
run 610
crash store
slots p1 1
await release reason=holders-exhausted by=p1
run 30
start store
run 40
reported 0
answered 1
