# A fee spike makes a message miss its deadline. The next message reuses its nonce.
mesh alpha=chain+submitter store=storage/all p1=prover
due 1 2
chain full
await push reason=signed
until 84
fee 1000000000
chain flows
until 100
posted 1 1
until 120
posted 0 0
wasted 0
breaks L4 a known result is not submitted
