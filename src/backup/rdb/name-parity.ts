// Recovers the name of a key that is missing from an RDB file. The keys of a list of seals are divided
// into groups by their seals, and the file has the XOR of the names in each group.

const GROUPS = 16;
/** Messages quote only the start of a name. One more byte shows that it continues. */
const NAME_BYTES = 61;
/** A group has a u16 database, a u8 length and a name. */
const GROUP_AT = { database: 0, length: 2, name: 3, next: 3 + NAME_BYTES } as const;

export class NameParity {
  readonly #bytes = new Uint8Array(GROUPS * GROUP_AT.next);

  /** Returns the group of a seal, given its lowest byte. */
  static groupOf(sealByte: number): number {
    return sealByte % GROUPS;
  }

  /** Adds the name between two offsets of `source`, or removes it if it has been added. */
  toggle(
    group: number,
    database: number,
    source: Uint8Array,
    start = 0,
    end = source.length,
  ): void {
    const bytes = this.#bytes;
    const at = group * GROUP_AT.next;
    const length = Math.min(end - start, NAME_BYTES);
    bytes[at + GROUP_AT.database]! ^= database;
    bytes[at + GROUP_AT.database + 1]! ^= database >> 8;
    bytes[at + GROUP_AT.length]! ^= length;
    for (let index = 0; index < length; index++) {
      bytes[at + GROUP_AT.name + index]! ^= source[start + index]!;
    }
  }

  /** Returns the key of a group from which all other keys have been removed. */
  remainder(group: number): { database: number; key: Uint8Array } | undefined {
    const bytes = this.#bytes.subarray(group * GROUP_AT.next, (group + 1) * GROUP_AT.next);
    const end = GROUP_AT.name + bytes[GROUP_AT.length]!;
    if (end > bytes.length || bytes.subarray(end).some((byte) => byte !== 0)) return undefined;
    const database = bytes[GROUP_AT.database]! | (bytes[GROUP_AT.database + 1]! << 8);
    return { database, key: bytes.slice(GROUP_AT.name, end) };
  }

  /** Returns the value of the field, and starts again without names. */
  take(): Uint8Array {
    const value = this.#bytes.slice();
    this.#bytes.fill(0);
    return value;
  }

  /** Returns undefined if the value is malformed. */
  static decode(value: Uint8Array): NameParity | undefined {
    const parity = new NameParity();
    if (value.length !== parity.#bytes.length) return undefined;
    parity.#bytes.set(value);
    return parity;
  }
}
