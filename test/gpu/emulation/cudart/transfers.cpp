// The instructions that move values to and from memory, or between the lanes of a warp.
#include "lanes.h"

namespace {

enum class Space { Global, Shared, Parameters };

// Every access passes here, and must be aligned and within bounds.
template <Space space, class T> T* locate(const Instruction& instruction, Operand base, u32 count, const Lanes& lanes, u32 lane) {
	const size_t bytes = count * sizeof(T);
	using Address = std::conditional_t<space == Space::Global, u64, u32>;
	const Address address = read<Address>(lanes[base], lane) + instruction.offset;
	const auto fault = [&](cudaError_t code, const std::string& what) {
		return Fault{code, what + " in line " + std::to_string(instruction.line)};
	};
	if (address % bytes != 0) throw fault(cudaErrorMisalignedAddress, "misaligned access");
	if constexpr (space == Space::Global) {
		if (!lanes.global->contains(address, bytes)) throw fault(cudaErrorIllegalAddress, "access outside global memory");
		return reinterpret_cast<T*>(address);
	}
	const std::span<char> area = space == Space::Shared ? lanes.shared : lanes.parameters;
	if (address + bytes > area.size()) throw fault(cudaErrorIllegalAddress, "access outside shared memory or parameters");
	return reinterpret_cast<T*>(&area[address]);
}

template <Space space, class T> void load(const Instruction& instruction, Lanes& lanes) {
	const u32 count = instruction.results;
	for (u32 lane = 0; lane < LANES; lane++) {
		if (!lanes.enabled[lane]) continue;
		const T* values = locate<space, T>(instruction, instruction.operands[count], count, lanes, lane);
		for (u32 index = 0; index < count; index++) {
			// A value is extended to the width of its register.
			const Operand result = instruction.operands[index];
			if (result.is_wide) lanes.write(lanes[result], lane, u64(values[index]));
			else lanes.write(lanes[result], lane, u32(values[index]));
		}
	}
}

template <Space space, class T> void store(const Instruction& instruction, Lanes& lanes) {
	const u32 count = instruction.operand_count - 1;
	for (u32 lane = 0; lane < LANES; lane++) {
		if (!lanes.enabled[lane]) continue;
		T* values = locate<space, T>(instruction, instruction.operands[0], count, lanes, lane);
		for (u32 index = 0; index < count; index++) values[index] = read<T>(lanes[instruction.operands[index + 1]], lane);
	}
}

// One host thread runs all warps, so every access is atomic.
template <Space space> void atomic_add(const Instruction& instruction, Lanes& lanes) {
	for (u32 lane = 0; lane < LANES; lane++) {
		if (!lanes.enabled[lane]) continue;
		u32* value = locate<space, u32>(instruction, instruction.operands[1], 1, lanes, lane);
		const u32 before = *value;
		*value += read<u32>(lanes[instruction.operands[2]], lane);
		lanes.write(lanes[instruction.operands[0]], lane, before);
	}
}

template <Space space, class T> void add_accesses(Operations& table, const std::string& name, const std::string& type) {
	for (const uint8_t count : {1, 2, 4}) {
		const std::string vector = count == 1 ? "" : ".v" + std::to_string(count);
		table["ld" + name + vector + type] = {.execute = load<space, T>, .results = count};
		table["st" + name + vector + type] = {.execute = store<space, T>, .results = 0};
	}
}

enum class Shuffle { Up, Down, Butterfly, Index };

// Each lane reads a register of another lane in its segment of the warp. If there is no such lane, it reads its own.
template <Shuffle mode> void shuffle(const Instruction& instruction, Lanes& lanes) {
	const auto [result, found, source, selector, bounds, members] = instruction.operands;
	const Row values = *lanes[source];
	for (int lane = 0; lane < int(LANES); lane++) {
		const int selected = read<u32>(lanes[selector], lane) % LANES;
		const int clamp = read<u32>(lanes[bounds], lane) % LANES;
		const int segment_mask = (read<u32>(lanes[bounds], lane) >> 8) % LANES;
		const int segment = lane & segment_mask;
		const int limit = segment | (clamp & ~segment_mask);
		int other = segment | (selected & ~segment_mask);
		if (mode == Shuffle::Up) other = lane - selected;
		if (mode == Shuffle::Down) other = lane + selected;
		if (mode == Shuffle::Butterfly) other = lane ^ selected;
		const bool is_in_range = mode == Shuffle::Up ? other >= limit : other <= limit;
		if (!is_in_range) other = lane;
		lanes.write(lanes[result], lane, lanes.enabled[other] ? values[other] : UNDEFINED);
		lanes.write(lanes[found], lane, u32(is_in_range));
	}
}

// Gives each lane a word with one bit for every enabled lane whose vote is not zero.
void write_votes(const Instruction& instruction, Lanes& lanes, const Row& votes) {
	u32 bits = 0;
	for (u32 lane = 0; lane < LANES; lane++) bits |= u32(lanes.enabled[lane] && votes[lane]) << lane;
	for (u32 lane = 0; lane < LANES; lane++) lanes.write(lanes[instruction.operands[0]], lane, bits);
}

void ballot(const Instruction& instruction, Lanes& lanes) {
	write_votes(instruction, lanes, *lanes[instruction.operands[1]]);
}

void active_mask(const Instruction& instruction, Lanes& lanes) {
	write_votes(instruction, lanes, lanes.enabled);
}

} // namespace

void add_transfers(Operations& table) {
	add_accesses<Space::Global, u32>(table, ".global", ".u32");
	add_accesses<Space::Global, u32>(table, ".const", ".u32");
	add_accesses<Space::Shared, u32>(table, ".shared", ".u32");
	add_accesses<Space::Parameters, int8_t>(table, ".param", ".s8");
	add_accesses<Space::Parameters, u32>(table, ".param", ".u32");
	add_accesses<Space::Parameters, u64>(table, ".param", ".u64");
	table["atom.global.add.u32"] = {atomic_add<Space::Global>};
	table["atom.shared.add.u32"] = {atomic_add<Space::Shared>};
	// The barrier of a cooperative grid consists of these two.
	table["atom.add.release.gpu.u32"] = {atomic_add<Space::Global>};
	table["ld.acquire.gpu.u32"] = {load<Space::Global, u32>, Flow::Yield};

	table["shfl.sync.up.b32"] = {shuffle<Shuffle::Up>, Flow::WarpSync, 2};
	table["shfl.sync.down.b32"] = {shuffle<Shuffle::Down>, Flow::WarpSync, 2};
	table["shfl.sync.bfly.b32"] = {shuffle<Shuffle::Butterfly>, Flow::WarpSync, 2};
	table["shfl.sync.idx.b32"] = {shuffle<Shuffle::Index>, Flow::WarpSync, 2};
	table["vote.sync.ballot.b32"] = {ballot, Flow::WarpSync};
	table["bar.warp.sync"] = {[](const Instruction&, Lanes&) {}, Flow::WarpSync, 0};
	table["activemask.b32"] = {active_mask};
}
