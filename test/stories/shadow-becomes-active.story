# A shadow proof is sent once the miner becomes active.
mesh alpha=chain+submitter store=storage/all p1=prover
mode shadow
until 40
never sign
mode active
until 50
posted 1
count prove 1
