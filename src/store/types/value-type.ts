// The description of a data type.

export interface ValueType {
  /** The name that TYPE returns. */
  readonly name: string;
  /** The number of the type in records and frames (assembly/kernel/collections/kinds.ts). */
  readonly kind: number;
}

/** Returns the kind of the module type with a number. Stored data depends on that number. */
export const moduleKind = (number: 0 | 1 | 2 | 3): number => 7 | (number << 4);

/** Returns the kind in the first byte of a collection. */
export const kindIn = (first: number): number => first & ((first & 7) === 7 ? 0x37 : 7);
