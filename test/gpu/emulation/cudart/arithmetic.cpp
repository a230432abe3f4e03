// The instructions that each lane computes by itself. Each is written as a function of one lane's operands.
#include <algorithm>
#include <bit>
#include <utility>

#include "lanes.h"

namespace {

using i32 = int32_t;
using i64 = int64_t;

template <class Formula, class Result, class... Inputs, size_t... index>
void apply(const Instruction& instruction, Lanes& lanes, Result (Formula::*)(Inputs...) const, std::index_sequence<index...>) {
	Row* result = lanes[instruction.operands[0]];
	const Row* inputs[] = {lanes[instruction.operands[index + 1]]...};
#pragma GCC ivdep
	for (u32 lane = 0; lane < LANES; lane++) lanes.write(result, lane, Formula{}(read<Inputs>(inputs[index], lane)...));
}

template <class Formula, class Result, class... Inputs> auto input_indices(Result (Formula::*)(Inputs...) const) {
	return std::index_sequence_for<Inputs...>{};
}

// Makes an operation of a lambda. The types of its parameters and result say how the operands are read and written.
template <class Formula> Operation each_lane(Formula) {
	return {[](const Instruction& instruction, Lanes& lanes) {
		apply(instruction, lanes, &Formula::operator(), input_indices(&Formula::operator()));
	}};
}

u32 high_product(u32 a, u32 b) {
	return u64(a) * b >> 32;
}

// Signed overflow wraps around, as in PTX, because this file is compiled with -fwrapv.
template <class T> void add_integer(Operations& table, const std::string& type) {
	constexpr u32 BITS = 8 * sizeof(T);
	table["mov" + type] = each_lane([](T a) -> T { return a; });
	table["selp" + type] = each_lane([](T a, T b, u32 predicate) -> T { return predicate ? a : b; });
	table["add" + type] = each_lane([](T a, T b) -> T { return a + b; });
	table["sub" + type] = each_lane([](T a, T b) -> T { return a - b; });
	table["neg" + type] = each_lane([](T a) -> T { return -a; });
	table["mul.lo" + type] = each_lane([](T a, T b) -> T { return a * b; });
	table["mad.lo" + type] = each_lane([](T a, T b, T c) -> T { return a * b + c; });
	table["min" + type] = each_lane([](T a, T b) -> T { return std::min(a, b); });
	table["max" + type] = each_lane([](T a, T b) -> T { return std::max(a, b); });
	// Unlike in C++, a shift by the whole width or more is defined. It leaves only the sign.
	table["shr" + type] = each_lane([](T a, u32 count) -> T { return count < BITS ? a >> count : a >> (BITS - 1) >> 1; });
	table["setp.eq" + type] = each_lane([](T a, T b) -> u32 { return a == b; });
	table["setp.ne" + type] = each_lane([](T a, T b) -> u32 { return a != b; });
	table["setp.lt" + type] = each_lane([](T a, T b) -> u32 { return a < b; });
	table["setp.le" + type] = each_lane([](T a, T b) -> u32 { return a <= b; });
	table["setp.gt" + type] = each_lane([](T a, T b) -> u32 { return a > b; });
	table["setp.ge" + type] = each_lane([](T a, T b) -> u32 { return a >= b; });
}

template <class T> void add_width(Operations& table) {
	constexpr u32 BITS = 8 * sizeof(T);
	const std::string bits = std::to_string(BITS);
	add_integer<T>(table, ".b" + bits);
	add_integer<T>(table, ".u" + bits);
	add_integer<std::make_signed_t<T>>(table, ".s" + bits);
	table["and.b" + bits] = each_lane([](T a, T b) -> T { return a & b; });
	table["or.b" + bits] = each_lane([](T a, T b) -> T { return a | b; });
	table["xor.b" + bits] = each_lane([](T a, T b) -> T { return a ^ b; });
	table["not.b" + bits] = each_lane([](T a) -> T { return ~a; });
	table["shl.b" + bits] = each_lane([](T a, u32 count) -> T { return count < BITS ? a << count : 0; });
	table["bfi.b" + bits] = each_lane([](T field, T base, uint8_t position, uint8_t length) -> T {
		if (position >= BITS) return base;
		const u64 mask = (length < 64 ? (1ull << length) - 1 : ~0ull) << position;
		return (base & ~mask) | (field << position & mask);
	});
	table["cvt.u32.u" + bits] = each_lane([](T a) -> u32 { return a; });
	table["cvt.u" + bits + ".u32"] = each_lane([](u32 a) -> T { return a; });
}

enum class Chain { Add, Subtract, MultiplyLow, MultiplyHigh };

// One step in a sum of many words. Field arithmetic consists mostly of these.
template <Chain chain, bool reads_carry, bool writes_carry> void carry_step(const Instruction& instruction, Lanes& lanes) {
	Row* result = lanes[instruction.operands[0]];
	const Row& a = *lanes[instruction.operands[1]];
	const Row& b = *lanes[instruction.operands[2]];
	const Row& last = *lanes[instruction.operands[instruction.operand_count - 1]];
#pragma GCC ivdep
	for (u32 lane = 0; lane < LANES; lane++) {
		u32 first = a[lane];
		if (chain == Chain::MultiplyLow) first *= b[lane];
		if (chain == Chain::MultiplyHigh) first = high_product(first, b[lane]);
		const u32 carry = reads_carry ? lanes.carry[lane] : 0;
		constexpr bool subtracts = chain == Chain::Subtract;
		const u32 partial = subtracts ? first - last[lane] : first + last[lane];
		const u32 total = subtracts ? partial - carry : partial + carry;
		const u32 has_wrapped = subtracts ? (partial > first) | (total > partial) : (partial < first) | (total < partial);
		lanes.write(result, lane, total);
		if (writes_carry) lanes.write(&lanes.carry, lane, has_wrapped);
	}
}

// "addc" reads the carry, and "add.cc" writes it.
template <Chain chain> void add_chain(Operations& table, const std::string& name, const std::string& half = "") {
	table[name + half + ".cc.u32"] = {carry_step<chain, false, true>};
	table[name + "c" + half + ".cc.u32"] = {carry_step<chain, true, true>};
	table[name + "c" + half + ".u32"] = {carry_step<chain, true, false>};
}

} // namespace

void add_arithmetic(Operations& table) {
	add_width<uint16_t>(table);
	add_width<u32>(table);
	add_width<u64>(table);
	add_chain<Chain::Add>(table, "add");
	add_chain<Chain::Subtract>(table, "sub");
	add_chain<Chain::MultiplyLow>(table, "mad", ".lo");
	add_chain<Chain::MultiplyHigh>(table, "mad", ".hi");

	table["mul.hi.u32"] = each_lane([](u32 a, u32 b) -> u32 { return high_product(a, b); });
	table["mul.wide.u32"] = each_lane([](u32 a, u32 b) -> u64 { return u64(a) * b; });
	table["mul.wide.s32"] = each_lane([](i32 a, i32 b) -> i64 { return i64(a) * b; });
	table["cvt.s32.s8"] = each_lane([](int8_t a) -> i32 { return a; });
	table["cvt.s64.s32"] = each_lane([](i32 a) -> i64 { return a; });
	table["clz.b32"] = each_lane([](u32 a) -> u32 { return std::countl_zero(a); });
	table["div.u32"] = each_lane([](u32 a, u32 b) -> u32 { return b == 0 ? UNDEFINED : a / b; });
	table["rem.u32"] = each_lane([](u32 a, u32 b) -> u32 { return b == 0 ? UNDEFINED : a % b; });
	// Each of the selector's four digits picks one of the eight bytes of both words. Its top bit asks for the byte's sign instead.
	table["prmt.b32"] = each_lane([](u32 low, u32 high, u32 selector) -> u32 {
		const u64 bytes = u64(high) << 32 | low;
		u32 result = 0;
		for (u32 place = 0; place < 4; place++) {
			const u32 digit = selector >> 4 * place;
			const int8_t byte = bytes >> 8 * (digit & 7);
			result |= u32(uint8_t(digit & 8 ? byte >> 7 : byte)) << 8 * place;
		}
		return result;
	});
	table["brev.b32"] = each_lane([](u32 a) -> u32 {
		u32 reversed = 0;
		for (int bit = 0; bit < 32; bit++) reversed |= (a >> bit & 1) << (31 - bit);
		return reversed;
	});
	table["lop3.b32"] = each_lane([](u32 a, u32 b, u32 c, u32 truth_table) -> u32 {
		u32 result = 0;
		for (int entry = 0; entry < 8; entry++) {
			if (truth_table >> entry & 1) result |= (entry & 4 ? a : ~a) & (entry & 2 ? b : ~b) & (entry & 1 ? c : ~c);
		}
		return result;
	});

	table["mov.pred"] = each_lane([](u32 a) -> u32 { return a != 0; });
	table["not.pred"] = each_lane([](u32 a) -> u32 { return !a; });
	table["and.pred"] = each_lane([](u32 a, u32 b) -> u32 { return a && b; });
	table["or.pred"] = each_lane([](u32 a, u32 b) -> u32 { return a || b; });
	table["xor.pred"] = each_lane([](u32 a, u32 b) -> u32 { return !a != !b; });

	// Generic and global addresses are the same here.
	table["cvta.global.u64"] = table["mov.u64"];
	table["cvta.to.global.u64"] = table["mov.u64"];
}
