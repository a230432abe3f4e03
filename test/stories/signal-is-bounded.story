# After a signal, a request that nobody can prove delays the stop for ten minutes at most.
mesh alpha=chain store=storage/all p1=prover
mode shadow
until 6
crash p1
request alpha 1800 supplied
run 2
signal alpha
run 595
up alpha
run 10
down alpha
