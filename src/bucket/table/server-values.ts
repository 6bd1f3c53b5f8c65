/**
 * The frames of the values that a node holds outside its table. A frame has one whole value, and
 * the last frame of a kind applies. src/server/archived-values.ts defines the encodings.
 *
 *   frame   header · u8 position in VALUE_KINDS · the value
 */
import { FieldReader } from "../../base/fields.ts";
import { FRAME_BYTES, newFrame } from "../../link/frame.ts";

/** The type of these frames. They occur only in buckets. */
export const VALUE_FRAME = 0x3b;

export const VALUE_KINDS = ["functions", "users", "settings"] as const;

export type ValueKind = (typeof VALUE_KINDS)[number];

/** The encoded values. A kind is missing if the bucket has no frame of it. */
export type ServerValues = Partial<Record<ValueKind, Uint8Array>>;

/** The current values of a node. */
export interface ValueSource {
  /** Returns the encoded value, or undefined if there is nothing to archive. */
  read(kind: ValueKind): Uint8Array | undefined;
  /** Calls `listener` when a value may be changing. The listener must not call read(). */
  onChange(listener: (kind: ValueKind) => void): void;
}

/** Returns the source code of each function library. */
export const functionsIn = ({ functions }: ServerValues): Uint8Array[] =>
  functions === undefined ? [] : new FieldReader(functions).list();

const VALUE_AT = FRAME_BYTES.header + 1;

export function valueFrame(kind: ValueKind, value: Uint8Array): Uint8Array {
  const frame = newFrame(VALUE_AT + value.length, VALUE_FRAME);
  frame[FRAME_BYTES.header] = VALUE_KINDS.indexOf(kind);
  frame.set(value, VALUE_AT);
  return frame;
}

/** Copies the value of a frame into `values`. Returns false if the frame is malformed. */
export function takeValue(values: ServerValues, frame: Uint8Array): boolean {
  const kind = VALUE_KINDS[frame[FRAME_BYTES.header] ?? -1];
  if (kind !== undefined) values[kind] = new Uint8Array(frame.subarray(VALUE_AT));
  return kind !== undefined;
}
