// The emulated card as the CUDA runtime sees it: its limits, its memory and the worker's kernels.
//
// Besides the control files of libcuda.c, it obeys these:
//
//   multiprocessors  their number, from which sppark derives its grids
//   dry              check launches, copies and allocations, but execute no kernel
//
// It adds a line with the bytes in use to `memory-used` whenever they change.
#pragma once
#include <optional>

#include "grid.h"

class Card {
public:
	void register_code(const void* fatbin);
	void register_kernel(const void* stub, const char* name) { names[stub] = name; }

	cudaDeviceProp properties() const;
	size_t free_bytes() const;

	// Memory that returns to the pool stays in use until the pool is trimmed.
	void* allocate(size_t bytes, bool is_pooled);
	void release(void* start);
	void trim_pool();
	void fill(void* start, int value, size_t bytes);
	// Copies `height` rows of `width` bytes. A pitch is the distance between two rows.
	void copy(void* to, size_t to_pitch, const void* from, size_t from_pitch, size_t width, size_t height, cudaMemcpyKind kind);

	// Host code names a kernel by the address of its stub.
	const Function& kernel(const void* stub);
	void allow_shared_bytes(const Function& kernel, size_t bytes);
	void launch(const Launch& launch);

private:
	std::string_view ptx;
	std::optional<Module> module;
	DeviceMemory memory;
	// The size of each allocation from the pool.
	std::map<void*, size_t> pooled;
	size_t idle_pool_bytes = 0;
	std::map<const void*, std::string> names;
	std::map<const Function*, size_t> allowed_shared_bytes;

	size_t used_bytes() const { return memory.used_bytes() + idle_pool_bytes; }
	void log_memory() const;
	void check_limits(const Launch& launch) const;
};

// These are in libcuda.c. The driver and the runtime share their error codes.
extern "C" {
cudaError_t emulated_status();
void emulated_kernel_fault(cudaError_t code);
int cuDeviceGetCount(int* count);
int cuDeviceTotalMem_v2(size_t* bytes, int device);
int cuDriverGetVersion(int* version);
int cuGetErrorString(int code, const char** text);
}
