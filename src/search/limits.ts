// The limits of indexes and queries. docs/reference/search.md lists them.

/** The maximum total length of the names, paths, prefixes and stop words of an index. */
export const MAX_DEFINITION_BYTES = 256 * 1024;
export const MAX_FIELDS = 1024;
export const MAX_TEXT_FIELDS = 128;
export const MAX_DIMENSIONS = 32_768;
/** The maximum of M, the number of links per vector in an HNSW graph. */
export const MAX_HNSW_LINKS = 512;
export const MAX_EF_CONSTRUCTION = 4096;
export const MAX_EF_RUNTIME = 1_000_000;

/** The maximum length of a query, with its parameters substituted. */
export const MAX_QUERY_BYTES = 4 * 1024 * 1024;
/** The maximum nesting of parentheses and operators. */
export const MAX_QUERY_DEPTH = 256;
/** The maximum number of words, tags, fields and operators in a query. */
export const MAX_QUERY_TERMS = 65_536;
/** The maximum length of a fuzzy term or a wildcard pattern. */
export const MAX_PATTERN_BYTES = 256;
/** The maximum of the offset and of the count in LIMIT. */
export const MAX_RESULTS = 1_000_000;
/** The maximum number of documents that each subquery of FT.HYBRID contributes. */
export const MAX_WINDOW = 100_000;
/** The maximum number of arguments of RETURN. */
export const MAX_RETURN_ARGUMENTS = 4096;
/** The maximum total size of the documents that one FT.SEARCH returns. */
export const MAX_RESULT_BYTES = 512 * 1024 * 1024;
/** The maximum of FRAGS and of LEN in SUMMARIZE. */
export const MAX_FRAGMENTS = 10_000;
export const MAX_FRAGMENT_WORDS = 10_000;
/** The maximum number of matches in a fragment. Further matches start a new fragment. */
export const MAX_FRAGMENT_MATCHES = 64;
/** The maximum length of a tag of HIGHLIGHT and of the separator of SUMMARIZE. */
export const MAX_MARKER_BYTES = 1024;

/** The maximum length of a synonym, a dictionary word, and the name of their group or list. */
export const MAX_WORD_BYTES = 256;
/** The maximum number and total length of the synonyms and dictionary words of all databases. */
export const MAX_LISTED_WORDS = 500_000;
export const MAX_LISTED_BYTES = 16 * 1024 * 1024;
/** A Durable Object needs this much of EmbeddedStore.workBytes for each such word and byte. */
export const WORK_BYTES_PER_LISTED_WORD = 128;
export const WORK_BYTES_PER_LISTED_BYTE = 4;
/** The maximum number of terms in one FT.SYNUPDATE, FT.DICTADD or FT.DICTDEL. */
export const MAX_CHANGED_WORDS = 200_000;
/** The maximum number of words in the query of FT.SPELLCHECK, and of its suggestions. */
export const MAX_CHECKED_WORDS = 1024;
export const MAX_SUGGESTIONS = 100_000;

/** Returns the total length of the strings in plain data, with one more byte for each string. */
export function textBytes(data: unknown): number {
  if (typeof data === "string") return data.length + 1;
  return Object.values(data ?? {}).reduce((sum: number, part) => sum + textBytes(part), 0);
}
