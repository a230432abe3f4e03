# A partition whose only mount hangs is reported early. It is not a shortage of slots.
mesh alpha=chain+submitter store=storage/all p1=prover p2=prover
sick store hanging
await alarm reason=nothing-left-to-prove within=70
until 70
never takeover
until 84
never alarm reason=infeasible
