#include "grid.h"

#include <algorithm>
#include <cstring>
#include <numeric>
#include <random>

#include "warp.h"

namespace {

// CUDA promises no order among warps or blocks, so they take turns in a shuffled one. It is the same in every run.
std::vector<u32> shuffled_indices(size_t count) {
	static std::minstd_rand random;
	std::vector<u32> indices(count);
	std::iota(indices.begin(), indices.end(), 0);
	std::ranges::shuffle(indices, random);
	return indices;
}

// What all blocks of a launch have in common.
struct Grid {
	Module& module;
	const DeviceMemory& memory;
	const Launch& launch;
	std::span<char> parameters;
	u64 barrier_address;
};

class Block {
public:
	void start(const Grid& grid, u32 index) {
		const Launch& launch = grid.launch;
		warps.resize((launch.block.x + LANES - 1) / LANES);
		registers.resize(warps.size() * launch.kernel.rows);
		shared.assign(STATIC_SHARED_BYTES + launch.shared_bytes, char(UNDEFINED));
		for (u32 number = 0; number < warps.size(); number++) {
			Row* rows = &registers[number * launch.kernel.rows];
			std::iota(rows[THREAD_INDEX].begin(), rows[THREAD_INDEX].end(), number * LANES);
			std::iota(rows[LANE_INDEX].begin(), rows[LANE_INDEX].end(), 0);
			rows[BLOCK_SIZE].fill(launch.block.x);
			rows[BLOCK_X].fill(index % launch.grid.x);
			rows[BLOCK_Y].fill(index / launch.grid.x);
			rows[GRID_WIDTH].fill(launch.grid.x);
			rows[GRID_HEIGHT].fill(launch.grid.y);
			rows[GRID_BARRIER_HIGH].fill(grid.barrier_address >> 32);
			rows[GRID_BARRIER_LOW].fill(grid.barrier_address);

			Warp& warp = warps[number];
			warp.lanes.rows[Operand::REGISTER] = rows;
			warp.lanes.rows[Operand::CONSTANT] = grid.module.constants.data();
			warp.lanes.shared = shared;
			warp.lanes.parameters = grid.parameters;
			warp.lanes.global = &grid.memory;
			warp.start(launch.kernel.start, std::min(LANES, launch.block.x - number * LANES));
		}
	}

	// Gives each warp a turn. Returns false if none could run.
	bool run(const Module& module) {
		bool has_run = false;
		for (const u32 number : shuffled_indices(warps.size())) has_run |= warps[number].run(module.code.data());
		if (std::ranges::all_of(warps, &Warp::is_at_barrier)) std::ranges::for_each(warps, &Warp::leave_barrier);
		return has_run;
	}

	bool has_exited() const { return std::ranges::all_of(warps, &Warp::has_exited); }

private:
	std::vector<Warp> warps;
	std::vector<Row> registers;
	std::vector<char> shared;
};

void run_together(const Module& module, std::span<Block> blocks) {
	while (!std::ranges::all_of(blocks, &Block::has_exited)) {
		for (const u32 index : shuffled_indices(blocks.size())) {
			Block& block = blocks[index];
			// A block that waits for another one polls. So nothing can wake a block in which no warp runs.
			if (!block.has_exited() && !block.run(module)) throw Fault{cudaErrorLaunchTimeout, "deadlock"};
		}
	}
}

std::vector<char> copy_parameters(const Launch& launch) {
	std::vector<char> parameters;
	void** argument = launch.arguments;
	for (const auto [offset, bytes] : launch.kernel.parameters) {
		parameters.resize(offset + bytes);
		std::memcpy(&parameters[offset], *argument++, bytes);
	}
	return parameters;
}

} // namespace

void run_grid(Module& module, DeviceMemory& memory, const Launch& launch) {
	std::vector<char> parameters = copy_parameters(launch);
	// The `grid_workspace` of CUDA's cooperative groups. Without it, a kernel traps at the grid's barrier.
	char* barrier = launch.is_cooperative ? memory.allocate(2 * sizeof(u32)) : nullptr;
	const Grid grid{module, memory, launch, parameters, reinterpret_cast<u64>(barrier)};
	const std::vector<u32> order = shuffled_indices(size_t(launch.grid.x) * launch.grid.y);
	// Kept between launches, because allocating the registers takes longer than most kernels do.
	static auto& pool = *new std::vector<Block>;
	const size_t at_once = launch.is_cooperative ? order.size() : 1;
	pool.resize(std::max(pool.size(), at_once));
	const std::span<Block> blocks(pool.data(), at_once);
	for (auto next = order.begin(); next != order.end();) {
		for (Block& block : blocks) block.start(grid, *next++);
		run_together(module, blocks);
	}
	if (barrier != nullptr) memory.release(barrier);
}
