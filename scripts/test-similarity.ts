/**
 * Guesses which tests are about a piece of code. Such a test shares rare words with it: the names of its functions, its
 * alarm codes and the phrases of its messages. The measure is the cosine of TF-IDF vectors, as in a text search.
 */

/** Only the start of a word counts, so that "evaluate" matches "evaluation". */
const STEM_LETTERS = 6;

/** The words of a text and its pairs of adjacent words. `isLate` and `is-late` give the same terms. */
function termsOf(text: string): ReadonlySet<string> {
	const words = (text.match(/[A-Za-z][a-z]+/g) ?? []).map((word) => word.slice(0, STEM_LETTERS).toLowerCase());
	return new Set([...words, ...words.slice(1).map((word, index) => `${words[index]} ${word}`)]);
}

/** Returns a score for each of `texts`. The one that is most similar to `subject` gets 1. */
export function similarities(subject: string, texts: readonly string[]): readonly number[] {
	const documents = texts.map(termsOf);
	const counts = new Map<string, number>();
	for (const terms of documents) for (const term of terms) counts.set(term, (counts.get(term) ?? 0) + 1);
	const weightOf = (terms: ReadonlySet<string>): number =>
		terms.values().reduce((sum, term) => sum + Math.log(texts.length / (counts.get(term) ?? 1)) ** 2, 0);
	const wanted = termsOf(subject);
	const scores = documents.map((terms) => weightOf(terms.intersection(wanted)) / Math.sqrt(weightOf(terms)));
	const best = Math.max(...scores);
	return scores.map((score) => score / best || 0);
}
