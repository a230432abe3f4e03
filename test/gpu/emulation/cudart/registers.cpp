// nvcc gives almost every result a new virtual register, about 50,000 in the largest kernel. With a row for each, one
// warp would outgrow the CPU's caches. So a register that lives within one basic block hands its row on after its last use.
#include <optional>

#include "program.h"

namespace {

struct Lifetime {
	const Operand* last_use = nullptr;
	u32 basic_block = 0;
	// All uses are in one basic block, and the first one writes every running lane.
	bool is_temporary = false;
	std::optional<u32> row;
};

// Calls `visit(operand, is_overwritten)` for each virtual register, first for those that the instruction reads.
template <class Visit> void for_each_register(Instruction& instruction, Visit visit) {
	const bool has_guard = instruction.guard.kind != Operand::ABSENT;
	if (has_guard) visit(instruction.guard, false);
	for (int index = instruction.operand_count - 1; index >= 0; index--) {
		Operand& operand = instruction.operands[index];
		if (operand.kind == Operand::VIRTUAL) visit(operand, index < instruction.results && !has_guard);
	}
}

std::vector<Lifetime> find_lifetimes(std::span<Instruction> code, u32 start, u32 register_count) {
	std::vector<bool> is_target(code.size() + 1);
	for (const Instruction& instruction : code) {
		if (instruction.flow == Flow::Branch) is_target[instruction.target - start] = true;
	}
	std::vector<Lifetime> lifetimes(register_count);
	u32 basic_block = 0;
	for (size_t index = 0; index < code.size(); index++) {
		if (is_target[index]) basic_block++;
		for_each_register(code[index], [&](Operand& operand, bool is_overwritten) {
			Lifetime& lifetime = lifetimes[operand.row];
			if (lifetime.last_use == nullptr) {
				lifetime.basic_block = basic_block;
				lifetime.is_temporary = is_overwritten;
			}
			if (lifetime.basic_block != basic_block) lifetime.is_temporary = false;
			lifetime.last_use = &operand;
		});
		if (code[index].flow == Flow::Branch) basic_block++;
	}
	return lifetimes;
}

} // namespace

u32 allocate_rows(std::span<Instruction> code, u32 start, u32 register_count, u32 first_row) {
	std::vector<Lifetime> lifetimes = find_lifetimes(code, start, register_count);
	u32 next_row = first_row;
	// Indexed by `is_wide`.
	std::vector<u32> free_rows[2];
	for (Instruction& instruction : code) {
		std::vector<Operand> ended;
		for_each_register(instruction, [&](Operand& operand, bool) {
			Lifetime& lifetime = lifetimes[operand.row];
			std::vector<u32>& reusable = free_rows[operand.is_wide];
			if (!lifetime.row && lifetime.is_temporary && !reusable.empty()) {
				lifetime.row = reusable.back();
				reusable.pop_back();
			} else if (!lifetime.row) {
				lifetime.row = next_row;
				next_row += operand.is_wide ? 2 : 1;
			}
			operand.kind = Operand::REGISTER;
			operand.row = *lifetime.row;
			if (lifetime.is_temporary && lifetime.last_use == &operand) ended.push_back(operand);
		});
		for (const Operand operand : ended) free_rows[operand.is_wide].push_back(operand.row);
	}
	return next_row;
}
