# A real partition preempts a dry run in the only slot. The dry run is proven afterwards.
mesh alpha=chain+submitter store=storage/all p1=prover
proof 20
run 4
dry-run alpha
await prove by=p1
await release reason=due-work-first by=p1
await result-stored by=alpha
await result-stored by=alpha
await retire reason=past-retention by=p1
count sign 1
posted 1
