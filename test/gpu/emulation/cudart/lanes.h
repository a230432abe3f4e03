// What an instruction can read and write in the lanes of one warp.
#pragma once
#include "memory.h"
#include "program.h"

struct Lanes {
	// All ones in the lanes that execute the current instruction, and zero in the others.
	Row enabled;
	// The flag of instructions such as add.cc: 0 or 1.
	Row carry;
	// The warp's registers and the module's constants, indexed by the kind of an operand.
	Row* rows[2];
	std::span<char> shared;
	std::span<char> parameters;
	const DeviceMemory* global;

	Row* operator[](Operand operand) const { return rows[operand.kind] + operand.row; }

	// Leaves a disabled lane as it is. It has no branch, so that the compiler can vectorize a loop over the lanes.
	template <class T> void write(Row* to, u32 lane, T value) {
		to[0][lane] ^= (to[0][lane] ^ u32(value)) & enabled[lane];
		if constexpr (sizeof(T) == 8) write(to + 1, lane, u32(value >> 32));
	}
};

template <class T> T read(const Row* from, u32 lane) {
	if constexpr (sizeof(T) == 8) return from[0][lane] | u64(from[1][lane]) << 32;
	return T(from[0][lane]);
}
