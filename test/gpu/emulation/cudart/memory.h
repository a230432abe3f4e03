// The card's global memory. A device address is a host address, so the list of allocations is what catches a stray access.
#pragma once
#include <driver_types.h>
#include <sys/mman.h>

#include "program.h"

// Thrown wherever a card or its driver would report an error.
struct Fault {
	cudaError_t code;
	std::string detail;
};

// Fills what CUDA leaves undefined, so that code which relies on zeros there gives a wrong result.
constexpr u32 UNDEFINED = 0xa5a5a5a5;

class DeviceMemory {
public:
	// The bytes are zero, and take no memory on the host until they are written.
	char* allocate(size_t bytes) {
		void* start = mmap(nullptr, bytes + GAP_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
		if (start == MAP_FAILED) throw Fault{cudaErrorMemoryAllocation, "the host has no memory"};
		sizes[reinterpret_cast<u64>(start)] = bytes;
		used += bytes;
		return static_cast<char*>(start);
	}

	void release(void* start) {
		const auto entry = sizes.extract(reinterpret_cast<u64>(start));
		if (entry.empty()) throw Fault{cudaErrorInvalidValue, "the freed address is not allocated"};
		munmap(start, entry.mapped() + GAP_BYTES);
		used -= entry.mapped();
	}

	// Whether the range lies within one allocation.
	bool contains(u64 address, size_t bytes) const {
		const auto next = sizes.upper_bound(address);
		if (next == sizes.begin()) return false;
		const auto [start, size] = *std::prev(next);
		return bytes <= size && address - start <= size - bytes;
	}

	size_t used_bytes() const { return used; }

private:
	// Keeps an access behind one allocation from landing in the next.
	static constexpr size_t GAP_BYTES = 1 << 20;
	std::map<u64, size_t> sizes;
	size_t used = 0;
};
