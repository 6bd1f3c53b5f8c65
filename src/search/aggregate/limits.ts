// The limits of aggregations. docs/reference/search.md lists them.

/** The maximum number of operands, operators and parentheses in an expression. */
export const MAX_EXPRESSION_TOKENS = 4096;
/** The maximum nesting of parentheses, function calls and unary operators. */
export const MAX_EXPRESSION_DEPTH = 256;
/** The maximum total size of the operands and function results in one evaluation of an expression. */
export const MAX_EXPRESSION_BYTES = 16 * 1024 * 1024;
/** The maximum length of the result of format(). */
export const MAX_STRING_BYTES = 1024 * 1024;
export const MAX_TIME_FORMAT_BYTES = 256;
/** The maximum number of parts that split() returns, and of groups that one row belongs to. */
export const MAX_PARTS = 10_000;
/** The maximum total length of the steps of a pipeline. */
export const MAX_PIPELINE_BYTES = 256 * 1024;
/** The maximum number of steps, and of the arguments or reducers of one step. */
export const MAX_PIPELINE_ITEMS = 4096;
export const MAX_SAMPLE_SIZE = 1000;
export const MAX_CURSORS = 1024;
export const MAX_CURSOR_IDLE_MS = 300_000;
