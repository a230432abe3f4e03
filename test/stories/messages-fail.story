# Repeated out-of-gas failures raise an alarm. Each retry gets more gas until one succeeds.
mesh alpha=chain+submitter store=storage/all p1=prover
gas short
gas short
gas short
await submission-refused reason=exit-7 by=alpha
await submission-refused reason=exit-7 by=alpha
await alarm reason=submission-fails by=alpha
await done by=alpha
until 60
posted 1
wasted 3
