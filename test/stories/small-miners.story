# Two miners with one partition each do not wait behind a miner with twelve.
mesh alpha=chain+submitter store=storage/all p1=prover
due 12,1,1
apart 0
await claim
await claim
await claim
await claim
count claim 1 miner=1001
count claim 1 miner=1002
until 80
posted 12 0
posted 1 1
posted 1 2
