# When the requester crashes, its caller gets the running proof through a second node.
mesh alpha=chain beta=chain p1=prover
mode shadow
proof 20
until 6
request alpha 1800 supplied
await prove by=p1
run 3
crash alpha
run 30
answered 1
count prove 1
