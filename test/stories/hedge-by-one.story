# Only one of four idle provers backs up a stalled proof.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover p3=prover p4=prover p5=prover
delay 400
await prove as=holder
pause $holder
await hedge reason=slow not=$holder
run 5
count hedge 1
until 40
posted 1
wasted 0
