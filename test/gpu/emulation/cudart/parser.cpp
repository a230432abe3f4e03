// Turns statements into a module. It knows the part of PTX that nvcc uses for sppark.
#include <cstring>
#include <stdexcept>
#include <unordered_map>

#include "memory.h"
#include "program.h"
#include "statements.h"

namespace {

const std::map<std::string, u32> SPECIAL_REGISTERS = {
	{"%tid.x", THREAD_INDEX},   {"%laneid", LANE_INDEX},         {"%ntid.x", BLOCK_SIZE},
	{"%ctaid.x", BLOCK_X},      {"%ctaid.y", BLOCK_Y},           {"%nctaid.x", GRID_WIDTH},
	{"%nctaid.y", GRID_HEIGHT}, {"%envreg1", GRID_BARRIER_HIGH}, {"%envreg2", GRID_BARRIER_LOW},
	{"_", DISCARDED},
};

const std::map<std::string, Flow> CONTROL_FLOW = {
	{"bra", Flow::Branch},
	{"bra.uni", Flow::Branch},
	{"call.uni", Flow::Call},
	{"ret", Flow::Return},
	{"bar.sync", Flow::BlockBarrier},
	{"barrier.sync", Flow::BlockBarrier},
	{"trap", Flow::Trap},
};

bool is_number(const std::string& word) {
	return std::isdigit(word[0]) || word[0] == '-';
}

// For example ".align 4 .b8 table[2] = {1, 2}", or ".u32 count".
struct Declaration {
	std::string name;
	u32 element_bytes;
	u32 bytes;
	std::vector<u64> values;

	Declaration(const Words& words, size_t index) {
		if (words.at(index) == ".align") index += 2;
		element_bytes = std::stoi(words.at(index++).substr(2)) / 8;
		name = words.at(index++);
		// nvcc declares every array and struct as bytes.
		const bool has_length = element_bytes == 1 && index < words.size() && is_number(words[index]);
		bytes = has_length ? std::stoi(words[index++]) : element_bytes;
		while (index < words.size() && is_number(words[index])) values.push_back(std::stoull(words[index++], nullptr, 0));
	}
};

class Parser {
public:
	Module module;

	explicit Parser(DeviceMemory& memory) : memory(memory) {
		add_arithmetic(operations);
		add_transfers(operations);
		for (const auto& [mnemonic, flow] : CONTROL_FLOW) operations[mnemonic] = {.flow = flow, .results = 0};
	}

	void read(const Statement& statement) {
		const Words& words = statement.words;
		if (statement.end == '{') {
			if (scopes.empty()) begin_function(words);
			scopes.emplace_back();
		} else if (statement.end == '}') {
			scopes.pop_back();
			if (scopes.empty()) end_function();
		} else if (statement.end == ':') {
			labels[words.at(0)] = module.code.size();
		} else if (words.at(0).starts_with('.')) {
			read_directive(words);
		} else {
			module.code.push_back(read_instruction(words));
			module.code.back().line = statement.line;
		}
	}

private:
	DeviceMemory& memory;
	Operations operations;
	// Addresses, and special registers that never vary: blocks have one dimension here, and grids two.
	std::map<std::string, u64> symbols = {{"WARP_SZ", LANES}, {"%tid.y", 0}, {"%tid.z", 0}, {"%ctaid.z", 0}, {"%nctaid.z", 1}};
	std::map<u64, u32> constant_rows;
	// There is no stack. A called function keeps its rows, and all later functions use the rows after them.
	u32 first_free_row = FIXED_ROWS;

	Function function;
	bool is_kernel = false;
	u32 register_count = 0;
	u32 static_shared_bytes = 0;
	std::vector<std::unordered_map<std::string, Operand>> scopes;
	std::map<std::string, u32> labels;
	std::map<u32, std::string> branches;

	void begin_function(const Words& header) {
		function = {};
		function.start = module.code.size();
		u32 offset = 0;
		for (size_t index = 0; index < header.size(); index++) {
			const std::string& word = header[index];
			if (word == ".entry" || word == ".func") {
				is_kernel = word == ".entry";
				function.name = header.at(index + 1);
			} else if (word == ".maxntid") {
				function.max_threads = std::stoi(header.at(index + 1));
			} else if (word == ".param") {
				const Declaration parameter(header, index + 1);
				symbols[parameter.name] = offset;
				function.parameters.push_back({offset, parameter.bytes});
				// The widest load needs an alignment of 16.
				offset += (parameter.bytes + 15) / 16 * 16;
			}
		}
	}

	void end_function() {
		for (const auto& [index, label] : branches) module.code[index].target = labels.at(label);
		const auto code = std::span(module.code).subspan(function.start);
		function.rows = allocate_rows(code, function.start, register_count, first_free_row);
		if (!is_kernel) first_free_row = function.rows;
		module.functions[function.name] = function;
		register_count = 0;
		static_shared_bytes = 0;
		labels.clear();
		branches.clear();
	}

	void read_directive(const Words& words) {
		const std::string& directive = words[0];
		if (directive.starts_with(".reg")) {
			declare_registers(words.back(), words.at(words.size() - 2).ends_with("64"));
		} else if (directive == ".global" || directive == ".const") {
			declare_global(Declaration(words, 1));
		} else if (directive == ".shared") {
			const Declaration variable(words, 1);
			symbols[variable.name] = static_shared_bytes;
			static_shared_bytes += variable.bytes;
			if (static_shared_bytes > STATIC_SHARED_BYTES) throw std::runtime_error("too much static shared memory");
		} else if (directive == ".extern") {
			if (words.at(1) == ".shared") symbols[words.back()] = STATIC_SHARED_BYTES;
		} else if (directive != ".param" && directive != ".pragma") {
			throw std::runtime_error("unknown directive " + directive);
		}
	}

	// "%r<3>" declares %r0, %r1 and %r2.
	void declare_registers(const std::string& pattern, bool is_wide) {
		const auto declare = [&](const std::string& name) { scopes.back()[name] = {Operand::VIRTUAL, is_wide, register_count++}; };
		const size_t bracket = pattern.find('<');
		if (bracket == pattern.npos) return declare(pattern);
		const int count = std::stoi(pattern.substr(bracket + 1));
		for (int number = 0; number < count; number++) declare(pattern.substr(0, bracket) + std::to_string(number));
	}

	void declare_global(const Declaration& variable) {
		char* place = memory.allocate(variable.bytes);
		symbols[variable.name] = reinterpret_cast<u64>(place);
		for (const u64 value : variable.values) {
			std::memcpy(place, &value, variable.element_bytes);
			place += variable.element_bytes;
		}
	}

	Instruction read_instruction(Words words) {
		Instruction instruction;
		if (words[0].starts_with('@')) {
			instruction.guard_value = !words[0].starts_with("@!");
			instruction.guard = operand(words[0].substr(instruction.guard_value ? 1 : 2));
			words.erase(words.begin());
		}
		simplify(words);
		if (!operations.contains(words[0])) throw std::runtime_error("unknown instruction " + words[0]);
		static_cast<Operation&>(instruction) = operations[words[0]];

		if (instruction.flow == Flow::Branch) {
			branches[module.code.size()] = words.at(1);
		} else if (instruction.flow == Flow::Call) {
			if (!is_kernel) throw std::runtime_error("only a kernel can call a function");
			instruction.target = module.functions.at(words.at(1)).start;
		} else if (instruction.flow == Flow::Return && is_kernel) {
			instruction.flow = Flow::Exit;
		} else {
			for (const std::string& word : std::span(words).subspan(1)) {
				const size_t plus = word.find('+');
				if (plus != word.npos) instruction.offset = std::stoi(word.substr(plus + 1));
				instruction.operands.at(instruction.operand_count++) = operand(word.substr(0, plus));
			}
		}
		return instruction;
	}

	// Rewrites some instructions as others that the interpreter has anyway.
	void simplify(Words& words) const {
		const std::string mnemonic = words.at(0);
		if (mnemonic == "call.uni" && words.at(1) == "__assertfail") words = {"trap"};
		// A shuffle's second result is optional.
		if (mnemonic.starts_with("shfl") && words.size() == 6) words.insert(words.begin() + 2, "_");
		// A call passes its arguments in fixed rows. The caller names the first "param0", and the callee "NAME_param_0".
		const bool reads_argument = mnemonic.starts_with("ld.param") && !is_kernel;
		if (reads_argument) words.at(2) = "param" + words[2].substr(words[2].rfind('_') + 1);
		if (reads_argument || mnemonic.starts_with("st.param")) words[0] = "mov" + mnemonic.substr(std::strlen("ld.param"));
	}

	Operand operand(const std::string& word) {
		for (auto scope = scopes.rbegin(); scope != scopes.rend(); scope++) {
			if (const auto found = scope->find(word); found != scope->end()) return found->second;
		}
		if (is_number(word)) return constant(std::stoull(word, nullptr, 0));
		if (symbols.contains(word)) return constant(symbols[word]);
		if (SPECIAL_REGISTERS.contains(word)) return {Operand::REGISTER, false, SPECIAL_REGISTERS.at(word)};
		for (u32 number = 0; number < MAX_CALL_ARGUMENTS; number++) {
			if (word == "param" + std::to_string(number)) return {Operand::REGISTER, true, CALL_ARGUMENTS + 2 * number};
		}
		throw std::runtime_error("unknown operand " + word);
	}

	Operand constant(u64 value) {
		const auto [entry, is_new] = constant_rows.emplace(value, module.constants.size());
		if (is_new) {
			module.constants.emplace_back().fill(value);
			module.constants.emplace_back().fill(value >> 32);
		}
		return {Operand::CONSTANT, true, entry->second};
	}
};

} // namespace

Module parse_ptx(std::string_view text, DeviceMemory& memory) {
	Parser parser(memory);
	for_each_statement(text, [&](const Statement& statement) {
		try {
			parser.read(statement);
		} catch (const std::exception& error) {
			throw Fault{cudaErrorInvalidPtx, "line " + std::to_string(statement.line) + ": " + error.what()};
		}
	});
	return std::move(parser.module);
}
