#include "warp.h"

#include <algorithm>
#include <bit>

void Warp::start(u32 position, u32 count) {
	living = (1ull << count) - 1;
	groups = {{position, living}};
}

bool Warp::run(const Instruction* code) {
	for (bool has_run = false;; has_run = true) {
		const auto ready = std::ranges::find(groups, State::Ready, &Group::state);
		if (ready == groups.end()) return has_run;
		const Group group = *ready;
		groups.erase(ready);
		if (run_group(code, group) == Flow::Yield) return true;
	}
}

bool Warp::is_at_barrier() const {
	return std::ranges::all_of(groups, [](const Group& group) { return group.state == State::AtBarrier; });
}

void Warp::leave_barrier() {
	for (Group& group : groups) group.state = State::Ready;
}

// Joins another group at the same instruction, unless only one of the two waits for the block.
void Warp::add(Group group) {
	if (group.members == 0) return;
	for (Group& other : groups) {
		if (other.position != group.position || (other.state == State::AtBarrier) != (group.state == State::AtBarrier)) continue;
		other.members |= group.members;
		if (other.state == State::WaitsForLanes) other.state = State::Ready;
		return;
	}
	groups.insert(std::ranges::upper_bound(groups, group.position, {}, &Group::position), group);
}

void Warp::enable(u32 members) {
	for (u32 lane = 0; lane < LANES; lane++) lanes.enabled[lane] = -(members >> lane & 1);
}

u32 Warp::passing_guard(const Instruction& instruction, u32 members) const {
	if (instruction.guard.kind == Operand::ABSENT) return members;
	const Row& predicate = *lanes[instruction.guard];
	u32 bits = 0;
	for (u32 lane = 0; lane < LANES; lane++) bits |= (predicate[lane] & 1) << lane;
	return members & (instruction.guard_value ? bits : ~bits);
}

bool Warp::lacks_lanes(const Instruction& instruction, u32 members) const {
	const u32 named = read<u32>(lanes[instruction.operands[instruction.operand_count - 1]], std::countr_zero(members));
	return (named & living & ~members) != 0;
}

// Runs straight-line code, at most up to the next group. Returns the flow of the instruction that ended the run.
Flow Warp::run_group(const Instruction* code, Group group) {
	const auto ahead = std::ranges::upper_bound(groups, group.position, {}, &Group::position);
	const u32 meeting_point = ahead == groups.end() ? UINT32_MAX : ahead->position;
	u32 enabled = group.members;
	enable(enabled);
	for (u32 position = group.position; position != meeting_point; position++) {
		const Instruction& instruction = code[position];
		const u32 taking_part = passing_guard(instruction, group.members);
		if (taking_part == 0) continue;
		if (instruction.execute == nullptr) {
			add({position + 1, group.members & ~taking_part});
			transfer_control(instruction, position + 1, taking_part);
			return instruction.flow;
		}
		if (instruction.flow == Flow::WarpSync && lacks_lanes(instruction, group.members)) {
			add({position, group.members, State::WaitsForLanes});
			return instruction.flow;
		}
		if (taking_part != enabled) {
			enabled = taking_part;
			enable(enabled);
		}
		instruction.execute(instruction, lanes);
		if (instruction.flow == Flow::Yield) {
			add({position + 1, group.members});
			return instruction.flow;
		}
	}
	add({meeting_point, group.members});
	return Flow::Next;
}

void Warp::transfer_control(const Instruction& instruction, u32 next, u32 members) {
	switch (instruction.flow) {
	case Flow::Branch:
		return add({instruction.target, members});
	case Flow::Call:
		return_position = next;
		return add({instruction.target, members});
	case Flow::Return:
		return add({return_position, members});
	case Flow::BlockBarrier:
		return add({next, members, State::AtBarrier});
	case Flow::Exit:
		living &= ~members;
		// Other groups may have waited for these lanes.
		for (Group& group : groups) {
			if (group.state == State::WaitsForLanes) group.state = State::Ready;
		}
		return;
	default:
		throw Fault{cudaErrorLaunchFailure, "trap or failed assertion in line " + std::to_string(instruction.line)};
	}
}
