# In watch mode only requests are proven. A deadline without a proof on chain is a miss.
mesh alpha=chain+submitter store=storage/all p1=prover
due 3
mode watch
until 30
never claim
why p1 watch-mode 3
request alpha 600
run 60
answered 3
until 95
count prove 3
never sign
posted 0
alarms alpha deadline-missed 3
