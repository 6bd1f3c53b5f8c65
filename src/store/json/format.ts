// Adds whitespace to compact JSON text.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import { COLON, COMMA, isClosing, isOpening, valueEnd } from "./text.ts";

export interface Layout {
  /** Written at the start of a line, once for each level of nesting. */
  readonly indent?: Uint8Array;
  readonly newline?: Uint8Array;
  /** Written after the colon of a member. */
  readonly space?: Uint8Array;
}

/** `checkSize` is called before the result grows, and may throw. */
export function formatJson(
  text: Uint8Array,
  { indent, newline, space }: Layout,
  checkSize: (bytes: number) => void,
): Uint8Array {
  const output = new GrowingBytes(text.length);
  const write = (bytes: Uint8Array | undefined, times = 1) => {
    if (bytes === undefined || bytes.length === 0) return;
    checkSize(output.length + bytes.length * times);
    for (let i = 0; i < times; i++) output.add(bytes);
  };
  const startLine = (depth: number) => {
    write(newline);
    write(indent, depth);
  };
  for (let at = 0, depth = 0; at < text.length; ) {
    const byte = text[at]!;
    const opens = isOpening(byte) && !isClosing(text[at + 1]);
    const isPunctuation = opens || isClosing(byte) || byte === COMMA || byte === COLON;
    const end = isPunctuation ? at + 1 : valueEnd(text, at);
    if (isClosing(byte)) startLine(--depth);
    write(text.subarray(at, end));
    if (opens) startLine(++depth);
    else if (byte === COMMA) startLine(depth);
    else if (byte === COLON) write(space);
    at = end;
  }
  return output.taken;
}
