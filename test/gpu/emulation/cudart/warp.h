// The control flow of one warp.
//
// A branch can split the lanes into groups at different instructions. The group that is furthest behind runs first,
// and groups join when they meet. So the lanes are together again after an `if` or a loop, as they usually are on a card.
#pragma once
#include "lanes.h"

class Warp {
public:
	Lanes lanes{};

	// Puts the first `count` lanes at a kernel's first instruction.
	void start(u32 position, u32 count);

	// Runs until all lanes wait or have exited, or until the warp yields. Returns false if no lane could run.
	bool run(const Instruction* code);

	bool has_exited() const { return groups.empty(); }
	// Lanes that have exited count as having arrived.
	bool is_at_barrier() const;
	void leave_barrier();

private:
	enum class State { Ready, WaitsForLanes, AtBarrier };
	struct Group {
		u32 position;
		// One bit per lane.
		u32 members;
		State state = State::Ready;
	};

	// Sorted by position. The group that is running is not listed.
	std::vector<Group> groups;
	u32 living = 0;
	u32 return_position = 0;

	void add(Group group);
	void enable(u32 members);
	u32 passing_guard(const Instruction& instruction, u32 members) const;
	bool lacks_lanes(const Instruction& instruction, u32 members) const;
	Flow run_group(const Instruction* code, Group group);
	void transfer_control(const Instruction& instruction, u32 next, u32 members);
};
