// Adds whitespace to compact JSON text.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { CommandError } from "../command.ts";
import { MAX_DOCUMENT_BYTES, type WorkBudget } from "./limits.ts";
import { COLON, COMMA, isClosing, isOpening, valueEnd } from "./text.ts";

export interface Layout {
  /** Written at the start of a line, once for each level of nesting. */
  readonly indent?: Uint8Array;
  readonly newline?: Uint8Array;
  /** Written after the colon of a member. */
  readonly space?: Uint8Array;
}

const MAX_FORMATTED_BYTES = 2 * MAX_DOCUMENT_BYTES;
const NOTHING = new Uint8Array(0);

/** Throws CommandError if the result would be too large. */
export function formatJson(text: Uint8Array, layout: Layout, budget?: WorkBudget): Uint8Array {
  const { indent = NOTHING, newline = NOTHING, space = NOTHING } = layout;
  let bytes = text.length;
  forEachGap(text, (_, depth) => {
    bytes += depth === undefined ? space.length : newline.length + indent.length * depth;
  });
  if (bytes > MAX_FORMATTED_BYTES) {
    throw new CommandError(
      `ERR formatted JSON is limited to ${MAX_FORMATTED_BYTES} bytes: omit INDENT, NEWLINE and SPACE`,
    );
  }
  budget?.checkSize(bytes);
  const output = new GrowingBytes(bytes);
  let copied = 0;
  forEachGap(text, (at, depth) => {
    output.add(text.subarray(copied, at));
    copied = at;
    output.add(depth === undefined ? space : newline);
    if (depth !== undefined && indent.length > 0)
      for (let i = 0; i < depth; i++) output.add(indent);
  });
  output.add(text.subarray(copied));
  return output.taken;
}

/** Visits the start of each line with its depth, and the offset after each colon without one. */
function forEachGap(text: Uint8Array, visit: (at: number, depth?: number) => void): void {
  for (let at = 0, depth = 0; at < text.length;) {
    const byte = text[at];
    if (isOpening(byte) && !isClosing(text[at + 1])) visit(++at, ++depth);
    else if (isClosing(byte)) visit(at++, --depth);
    else if (byte === COMMA) visit(++at, depth);
    else if (byte === COLON) visit(++at);
    else at = valueEnd(text, at);
  }
}
