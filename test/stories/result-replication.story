# A prover offers its result until three nodes store it, including a submitter.
mesh alpha=chain+submitter beta=chain+submitter store=storage/all p1=prover p2=prover
await prove as=holder
await result-stored by=$holder reason=first
await result-stored by=alpha
await result-acknowledged by=$holder within=10
# The partition is not proven again, even after its prover is gone.
crash $holder
run 30
count prove 1
until 40
posted 1
