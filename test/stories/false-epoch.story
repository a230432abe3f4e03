# One of two chain nodes runs fifty times too fast. Provers hurry, but give nothing up until both agree.
mesh liar=chain alpha=chain+submitter store=storage/all p1=prover
due 6
lies liar false-timekeeper
until 70
never release
posted 6
skipped 0
wasted 0
