// A parsed PTX module. PTX is the portable assembly language that nvcc emits, and that a driver translates for its card.
#pragma once
#include <array>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

using u32 = uint32_t;
using u64 = uint64_t;

// A warp is a group of threads that execute an instruction together. Each of its threads is a lane.
constexpr u32 LANES = 32;

// One register in all lanes of a warp. A 64-bit register takes two rows, with the low half first. A predicate is 0 or 1.
struct alignas(64) Row : std::array<u32, LANES> {};

constexpr u32 MAX_CALL_ARGUMENTS = 8;

// The first rows of each warp.
enum FixedRow : u32 {
	THREAD_INDEX,
	LANE_INDEX,
	BLOCK_SIZE,
	BLOCK_X,
	BLOCK_Y,
	GRID_WIDTH,
	GRID_HEIGHT,
	// The address of the counter with which the blocks of a cooperative launch wait for each other.
	GRID_BARRIER_HIGH,
	GRID_BARRIER_LOW,
	DISCARDED,
	CALL_ARGUMENTS,
	FIXED_ROWS = CALL_ARGUMENTS + 2 * MAX_CALL_ARGUMENTS,
};

// A block's shared memory starts with this much room for its declared variables. The size given at the launch follows.
constexpr u32 STATIC_SHARED_BYTES = 32;

struct Operand {
	// A virtual register has a number in place of its row, until `allocate_rows` makes it a register.
	enum Kind : u32 { REGISTER, CONSTANT, VIRTUAL, ABSENT };
	Kind kind : 2 = ABSENT;
	bool is_wide : 1 = false;
	u32 row : 29 = 0;
};

// What the scheduler must do for an instruction.
enum class Flow : uint8_t {
	Next,
	// First wait for the lanes that the last operand names.
	WarpSync,
	// Let other warps run afterwards, because this one may be polling for their stores.
	Yield,
	Branch,
	Call,
	Return,
	Exit,
	BlockBarrier,
	Trap,
};

struct Instruction;
struct Lanes;

// The meaning of a mnemonic, such as "add.cc.u32".
struct Operation {
	void (*execute)(const Instruction&, Lanes&) = nullptr;
	Flow flow = Flow::Next;
	// How many of the first operands it writes.
	uint8_t results = 1;
};

using Operations = std::map<std::string, Operation>;
void add_arithmetic(Operations&);
void add_transfers(Operations&);

struct Instruction : Operation {
	uint8_t operand_count = 0;
	// With a guard, only the lanes in which that predicate has this value take part.
	bool guard_value = true;
	Operand guard;
	std::array<Operand, 6> operands;
	// Added to the address of a load or store.
	int32_t offset = 0;
	// Where a branch or call leads, as an index into the module's code.
	u32 target = 0;
	u32 line = 0;
};

struct Function {
	struct Parameter {
		u32 offset;
		u32 bytes;
	};
	std::string name;
	u32 start = 0;
	u32 rows = 0;
	u32 max_threads = 1024;
	std::vector<Parameter> parameters;
};

struct Module {
	std::vector<Instruction> code;
	std::vector<Row> constants;
	std::map<std::string, Function> functions;
};

class DeviceMemory;

// Places the module's variables in `memory`. Throws on any instruction, register or directive that it does not know.
Module parse_ptx(std::string_view text, DeviceMemory& memory);

// Gives rows from `first_row` on to the virtual registers of one function, and returns the next free row.
// `start` is the index of the function's first instruction in the module.
u32 allocate_rows(std::span<Instruction> code, u32 start, u32 register_count, u32 first_row);
