# Storage that is offline for two minutes costs a request no sector.
mesh alpha=chain store=storage/all p1=prover
mode shadow
until 6
sick store offline
request alpha 2100
run 120
well store
run 30
reported 0
answered 1
