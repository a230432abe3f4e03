# Requests go before the shadow proofs of a miner that has a sender, and nothing is sent.
mesh alpha=chain+submitter store=storage/all p1=prover
due 3
proof 10
mode shadow
await prove by=p1
run 2
request alpha 600
await release reason=requests-first by=p1
run 60
answered 3
until 85
never sign
posted 0
