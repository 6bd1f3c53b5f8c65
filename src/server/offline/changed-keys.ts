/** The keys that have changed since a feed has sent them, oldest first. */

/** The number of keys, and the size of their names, above which the receiver must catch up again. */
const MAX_KEYS = 10_000;
const MAX_NAME_BYTES = 1024 * 1024;
/** The memory of all patches, above which further changes send their keys whole. */
const MAX_PATCH_BYTES = 4 * 1024 * 1024;
/** The estimated memory of a key and of a patch, besides their contents. */
const KEY_BYTES = 64;
const PATCH_BYTES = 128;

/** The patches of a key in the order of their changes, and their memory. */
export interface Patches {
  readonly list: Uint8Array[];
  bytes: number;
}

export class ChangedKeys {
  /** A key without patches must be sent whole. */
  readonly #keys = new Map<string, Patches | undefined>();
  #nameBytes = 0;
  #patchBytes = 0;

  get size(): number {
    return this.#keys.size;
  }

  /** The estimated memory. */
  get bytes(): number {
    return this.#keys.size * KEY_BYTES + this.#nameBytes + this.#patchBytes;
  }

  get isOverfull(): boolean {
    return this.#keys.size > MAX_KEYS || this.#nameBytes > MAX_NAME_BYTES;
  }

  names(): Iterable<string> {
    return this.#keys.keys();
  }

  /** Returns the patches that bring the receiver's key up to date, if there are such patches. */
  patchesOf(name: string): Patches | undefined {
    return this.#keys.get(name);
  }

  /** Records a change. Without a patch, the key will be sent whole. */
  add(name: string, patch: Uint8Array | undefined): void {
    let patches = this.#keys.get(name);
    if (patches === undefined) {
      if (this.#keys.has(name)) return;
      this.#nameBytes += name.length;
    }
    const bytes = PATCH_BYTES + (patch?.length ?? 0);
    if (patch === undefined || this.#patchBytes + bytes > MAX_PATCH_BYTES) {
      this.#patchBytes -= patches?.bytes ?? 0;
      patches = undefined;
    } else {
      patches ??= { list: [], bytes: 0 };
      patches.list.push(patch);
      patches.bytes += bytes;
      this.#patchBytes += bytes;
    }
    this.#keys.set(name, patches);
  }

  delete(name: string): void {
    this.#patchBytes -= this.#keys.get(name)?.bytes ?? 0;
    if (this.#keys.delete(name)) this.#nameBytes -= name.length;
  }

  clear(): void {
    this.#keys.clear();
    this.#nameBytes = 0;
    this.#patchBytes = 0;
  }
}
