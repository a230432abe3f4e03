# A draining node that is the only prover finishes its queued requests, and then stops.
mesh solo=chain+storage+prover/all
due 3
mode shadow
until 6
request solo 1800
run 2
drain solo
run 5
up solo
run 40
answered 3
down solo
