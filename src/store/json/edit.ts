// Changes compact JSON text. Every function returns new text and leaves its input unchanged, so a
// command that fails has changed nothing.

import { GrowingBytes } from "../../base/growing-bytes.ts";
import {
  documentTooDeep,
  documentTooLarge,
  MAX_CHANGES,
  MAX_DOCUMENT_BYTES,
  MAX_DOCUMENT_DEPTH,
  tooManyChanges,
  type WorkBudget,
} from "./limits.ts";
import {
  BACKSLASH,
  Children,
  COLON,
  COMMA,
  isClosing,
  isOpening,
  QUOTE,
  type Span,
  stringEnd,
} from "./text.ts";

/** Extra capacity, so that a small addition does not make the output buffer grow. */
const SPARE_BYTES = 256;

/**
 * Replaces values with the results of `change`, whose first argument is valid only during the call.
 * Each value is changed once, after the values within it. Throws CommandError beyond a limit.
 */
export function replaceValues<Target extends Span>(
  text: Uint8Array,
  values: readonly Target[],
  budget: WorkBudget,
  change: (value: Uint8Array, span: Target) => Uint8Array,
): Uint8Array {
  if (values.length > MAX_CHANGES) throw tooManyChanges();
  const pending = inDocumentOrder(values).reverse();
  const output = new GrowingBytes(text.length + SPARE_BYTES, budget.maxBytes);
  let mayBeDeeper = false;
  const write = (bytes: Uint8Array) => {
    if (output.length + bytes.length > MAX_DOCUMENT_BYTES) throw documentTooLarge();
    budget.checkSize(output.length + bytes.length);
    output.add(bytes);
  };
  const hasPendingBefore = (end: number) => pending.length > 0 && pending.at(-1)!.start < end;
  const copy = ({ start, end }: Span) => {
    let at = start;
    while (hasPendingBefore(end)) {
      const span = pending.pop()!;
      write(text.subarray(at, span.start));
      const mark = output.length;
      const hasInnerChanges = hasPendingBefore(span.end);
      if (hasInnerChanges) copy(span);
      const value = hasInnerChanges
        ? output.bytes.subarray(mark, output.length)
        : text.subarray(span.start, span.end);
      const changed = change(value, span);
      budget.spend(1, changed.length);
      mayBeDeeper ||= isOpening(changed[0]);
      output.length = mark;
      write(changed);
      at = span.end;
    }
    write(text.subarray(at, end));
  };
  copy({ start: 0, end: text.length });
  if (mayBeDeeper) checkDepth(output.taken);
  return output.taken;
}

/** Removes values from their arrays and objects. The values must come from outermost(). */
export function removeValues(text: Uint8Array, values: readonly Span[]): Uint8Array {
  const output = new GrowingBytes(text.length);
  let at = 0;
  for (const { start, end } of values) {
    output.add(text.subarray(at, memberStart(text, start)));
    at = end;
    if (text[end] === COMMA) at++;
    else if (output.bytes[output.length - 1] === COMMA) output.length--;
  }
  output.add(text.subarray(at));
  return output.taken;
}

/** Returns the values that do not lie within another of the values, in document order. */
export function outermost(values: readonly Span[]): Span[] {
  const outer: Span[] = [];
  for (const span of inDocumentOrder(values)) {
    if (span.start >= (outer.at(-1)?.end ?? 0)) outer.push(span);
  }
  return outer;
}

/**
 * Returns the elements or members of `container` from index `from` up to but excluding `to`, with
 * the commas between them. The result is a view.
 */
export function sliceChildren(container: Uint8Array, from: number, to?: number): Uint8Array {
  return container.subarray(
    childStart(container, from),
    (to === undefined ? container.length : childStart(container, to)) - 1,
  );
}

/** Returns an array or object like `container` that consists of the non-empty `parts`. */
export function withChildren(container: Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  const output = new GrowingBytes(parts.reduce((bytes, part) => bytes + part.length + 1, 2));
  output.addByte(container[0]!);
  for (const part of parts) {
    if (part.length > 0 && output.length > 1) output.addByte(COMMA);
    output.add(part);
  }
  output.addByte(container.at(-1)!);
  return output.taken;
}

function childStart(container: Uint8Array, index: number): number {
  const child = new Children(container, 0);
  for (let i = 0; i <= index; i++) if (!child.next()) return container.length;
  return child.nameStart;
}

/** Returns the offset of the name of the value at `start`, or `start` if it has no name. */
function memberStart(text: Uint8Array, start: number): number {
  if (text[start - 1] !== COLON) return start;
  // Every quote within a name follows a backslash, and the opening quote never does.
  let at = start - '"":'.length;
  while (at > 0 && (text[at] !== QUOTE || text[at - 1] === BACKSLASH)) at--;
  return at;
}

/** Sorts values and drops repeated ones. */
function inDocumentOrder<Target extends Span>(values: readonly Target[]): Target[] {
  if (values.length < 2) return values.slice();
  const sorted = values.toSorted((a, b) => a.start - b.start);
  return sorted.filter((span, i) => i === 0 || span.start !== sorted[i - 1]!.start);
}

function checkDepth(text: Uint8Array): void {
  for (let at = 0, depth = 0; at < text.length; at++) {
    const byte = text[at];
    if (byte === QUOTE) at = stringEnd(text, at) - 1;
    else if (isClosing(byte)) depth--;
    else if (isOpening(byte) && ++depth > MAX_DOCUMENT_DEPTH) throw documentTooDeep();
  }
}
