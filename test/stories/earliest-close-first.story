# A prover that starts late proves the miner with the earliest close first.
mesh alpha=chain+submitter store=storage/all p1=prover
due 4,4
run 4
crash p1
until 9
start p1
await claim miner=1000
await claim miner=1000
await claim miner=1000
never claim miner=1001
await claim miner=1000
await claim miner=1001
until 60
posted 4 0
posted 4 1
