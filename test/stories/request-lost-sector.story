# A lost sector is reported within seconds, and the request without it is proven.
mesh alpha=chain store=storage/all p1=prover
mode shadow
lose 2
until 6
request alpha 2100
run 10
reported 1
run 15
answered 1
