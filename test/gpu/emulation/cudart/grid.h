// Runs one launch of a kernel: a grid of blocks, each of which has some warps and its own shared memory.
#pragma once
#include <vector_types.h>

#include "memory.h"

struct Launch {
	const Function& kernel;
	dim3 grid;
	dim3 block;
	void** arguments;
	size_t shared_bytes;
	// All blocks run at once, and can wait for each other.
	bool is_cooperative;
};

// Returns when all threads have exited. Throws a fault after a bad access, a trap or a deadlock.
void run_grid(Module& module, DeviceMemory& memory, const Launch& launch);
