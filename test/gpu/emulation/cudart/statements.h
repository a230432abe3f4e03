// Cuts PTX text into statements.
#pragma once
#include <cctype>
#include <string>
#include <string_view>
#include <vector>

using Words = std::vector<std::string>;

struct Statement {
	// Without commas and brackets, because an instruction's mnemonic already gives the shape of its operands.
	Words words;
	// ';' ends an instruction or declaration, and ':' a label. '{' and '}' open and close a function or a scope.
	char end;
	unsigned line;
};

template <class Visit> void for_each_statement(std::string_view text, Visit visit) {
	constexpr std::string_view SEPARATORS = " \t\n,|=()[]{};:/";
	Statement statement{.words = {}, .end = 0, .line = 1};
	bool is_function_header = false;
	size_t position = 0;
	while (position < text.size()) {
		const char next = text[position];
		if (text.substr(position).starts_with("//")) {
			position = text.find('\n', position);
			continue;
		}
		const size_t word_end = text.find_first_of(SEPARATORS, position);
		if (word_end > position) {
			const std::string_view word = text.substr(position, word_end - position);
			// These three directives take one line each, without a semicolon.
			if (word == ".version" || word == ".target" || word == ".address_size") {
				position = text.find('\n', position);
				continue;
			}
			is_function_header |= word == ".entry" || word == ".func";
			statement.words.emplace_back(word);
			position = word_end;
			continue;
		}
		// Braces inside a statement enclose a vector or an initializer.
		const bool is_scope = (next == '{' || next == '}') && (statement.words.empty() || is_function_header);
		if (next == ';' || next == ':' || is_scope) {
			statement.end = next;
			visit(statement);
			statement.words.clear();
			is_function_header = false;
		}
		if (next == '\n') statement.line++;
		position++;
	}
}
