# An early proof with skips is cancelled for a request whose vanilla proofs are complete, and made afterwards.
mesh alpha=chain+submitter even=storage/even odd=storage/odd p1=prover
proof 20
run 4
crash odd
await skip reason=prover-idle
run 2
request alpha 120 supplied
await release reason=complete-first within=4
await result-stored by=alpha
run 1
answered 1
until 82
posted 1
