#include "card.h"

#include "../control.h"

namespace {

constexpr u32 MAX_GRID_WIDTH = INT32_MAX;
constexpr u32 MAX_GRID_HEIGHT = 65535;
constexpr size_t DEFAULT_SHARED_BYTES = 48 << 10;
// What a kernel may ask for on Turing, which has the least among the cards that sppark supports.
constexpr size_t MAX_SHARED_BYTES = 64 << 10;
// A dry run returns zeros as the results of an MSM, but does not spend the host's memory on those of a large FFT.
constexpr size_t MAX_DRY_DOWNLOAD_BYTES = 64 << 20;

struct FatbinHeader {
	u32 magic;
	uint16_t version;
	uint16_t header_bytes;
	u64 content_bytes;
};

} // namespace

// ../nvcc has left one entry in the fatbin: the PTX, as a C string.
void Card::register_code(const void* fatbin) {
	const auto* header = static_cast<const FatbinHeader*>(fatbin);
	const std::string_view content(static_cast<const char*>(fatbin) + header->header_bytes, header->content_bytes);
	const size_t start = content.find("\n.version ");
	if (start != content.npos) ptx = content.substr(start, content.find('\0', start) - start);
}

cudaDeviceProp Card::properties() const {
	cudaDeviceProp properties{};
	properties.major = compute_capability();
	properties.cooperativeLaunch = true;
	properties.multiProcessorCount = setting("multiprocessors", 20);
	properties.warpSize = LANES;
	properties.sharedMemPerBlock = DEFAULT_SHARED_BYTES;
	properties.sharedMemPerBlockOptin = MAX_SHARED_BYTES;
	cuDeviceTotalMem_v2(&properties.totalGlobalMem, 0);
	return properties;
}

size_t Card::free_bytes() const {
	const size_t total = properties().totalGlobalMem;
	return is_set("fail-memory") ? 0 : total - std::min(total, used_bytes());
}

void* Card::allocate(size_t bytes, bool is_pooled) {
	const size_t reused = is_pooled ? std::min(bytes, idle_pool_bytes) : 0;
	if (bytes - reused > free_bytes()) throw Fault{cudaErrorMemoryAllocation, "no room for " + std::to_string(bytes) + " bytes"};
	char* start = memory.allocate(bytes);
	if (!is_set("dry")) memset(start, char(UNDEFINED), bytes);
	if (is_pooled) pooled[start] = bytes;
	idle_pool_bytes -= reused;
	log_memory();
	return start;
}

void Card::release(void* start) {
	if (start != nullptr) memory.release(start);
	if (const auto entry = pooled.extract(start)) idle_pool_bytes += entry.mapped();
	log_memory();
}

void Card::trim_pool() {
	idle_pool_bytes = 0;
	log_memory();
}

void Card::log_memory() const {
	add_line("memory-used", std::to_string(used_bytes()).c_str());
}

void Card::fill(void* start, int value, size_t bytes) {
	if (!memory.contains(reinterpret_cast<u64>(start), bytes)) throw Fault{cudaErrorInvalidValue, "fill outside global memory"};
	if (!is_set("dry")) memset(start, value, bytes);
}

void Card::copy(void* to, size_t to_pitch, const void* from, size_t from_pitch, size_t width, size_t height, cudaMemcpyKind kind) {
	if (width == 0 || height == 0) return;
	const auto check = [&](const void* start, size_t pitch) {
		if (width > pitch || !memory.contains(reinterpret_cast<u64>(start), pitch * (height - 1) + width))
			throw Fault{cudaErrorInvalidValue, "copy outside global memory"};
	};
	if (kind != cudaMemcpyDeviceToHost) check(to, to_pitch);
	if (kind != cudaMemcpyHostToDevice) check(from, from_pitch);
	if (is_set("dry") && (kind != cudaMemcpyDeviceToHost || width * height > MAX_DRY_DOWNLOAD_BYTES)) return;
	for (size_t row = 0; row < height; row++)
		memcpy(static_cast<char*>(to) + row * to_pitch, static_cast<const char*>(from) + row * from_pitch, width);
}

const Function& Card::kernel(const void* stub) {
	if (ptx.empty() || is_set("fail-load")) throw Fault{cudaErrorNoKernelImageForDevice, "no PTX"};
	if (!module) module = parse_ptx(ptx, memory);
	return module->functions.at(names.at(stub));
}

void Card::allow_shared_bytes(const Function& kernel, size_t bytes) {
	if (bytes > MAX_SHARED_BYTES) throw Fault{cudaErrorInvalidValue, kernel.name + ": too much shared memory"};
	allowed_shared_bytes[&kernel] = bytes;
}

void Card::check_limits(const Launch& launch) const {
	const auto& [kernel, grid, block, arguments, shared_bytes, is_cooperative] = launch;
	const auto require = [&](bool holds, const char* what, cudaError_t code = cudaErrorInvalidConfiguration) {
		if (!holds) throw Fault{code, launch.kernel.name + ": " + what};
	};
	require(block.y == 1 && block.z == 1 && grid.z == 1, "the interpreter lacks this dimension");
	require(grid.x >= 1 && grid.x <= MAX_GRID_WIDTH && grid.y >= 1 && grid.y <= MAX_GRID_HEIGHT, "bad number of blocks");
	require(block.x >= 1 && block.x <= kernel.max_threads, "bad number of threads");
	const auto allowed = allowed_shared_bytes.find(&kernel);
	require(shared_bytes <= (allowed == allowed_shared_bytes.end() ? DEFAULT_SHARED_BYTES : allowed->second), "too much shared memory");
	// A card may fit several blocks on a multiprocessor, but only one is certain.
	const bool fits_at_once = u64(grid.x) * grid.y <= u64(properties().multiProcessorCount);
	require(!is_cooperative || fits_at_once, "more blocks than multiprocessors", cudaErrorCooperativeLaunchTooLarge);
}

void Card::launch(const Launch& launch) {
	check_limits(launch);
	on_launch(is_set("dry") ? "dry" : "sppark");
	try {
		if (is_set("fail-launch")) throw Fault{cudaErrorLaunchFailure, "fail-launch"};
		if (!is_set("dry")) run_grid(*module, memory, launch);
	} catch (const Fault& fault) {
		// A launch is asynchronous, so the next call reports its failure.
		add_line("faults", (launch.kernel.name + ": " + fault.detail).c_str());
		emulated_kernel_fault(fault.code);
	}
}
