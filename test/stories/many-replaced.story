# After a base fee rise, forty pending messages are all replaced at once.
mesh alpha=chain+submitter store=storage/all p1=prover*8 p2=prover*8
due 40
chain full
until 34
count push 40 reason=signed
fee 3000
chain flows
until 60
posted 40
wasted 0
