// Decides which keys of a damaged RDB file are left out: those that cannot be read, and those that do
// not match their seals. The digest fields are edited to describe exactly the other keys.

import { fromLatin1 } from "../../base/latin1.ts";
import { RDB_PART } from "../../base/layouts/rdb.ts";
import { concat } from "../../codec/concat.ts";
import { NamedKeys } from "../../native-snapshot/named-keys.ts";
import { RdbOutput } from "../../rdb/rdb-output.ts";
import { DIGEST_FIELD, NO_SEAL, SealList, StatedDigests } from "./digest-fields.ts";
import { NameParity } from "./name-parity.ts";
import { groupOf, MAX_LISTED_KEYS, missingKeys, sealsIn } from "./seal-check.ts";

interface Range {
  readonly start: number;
  readonly end: number;
}

/** Replaces a part of a file with `bytes`, or removes it. */
export interface Edit extends Range {
  readonly bytes?: Uint8Array;
}

interface FoundKey extends Range {
  readonly database: number;
  readonly key: Uint8Array;
  /** Undefined if the value cannot be read. */
  readonly seal: bigint | undefined;
}

export class DamagedKeys {
  readonly edits: Edit[] = [];
  /** The number of keys that remain in the file. */
  kept = 0;
  #found = 0;
  readonly #stated = new StatedDigests();
  readonly #skipped = new NamedKeys();
  /** The keys that only the digests have. The names of some are unknown. */
  readonly #missing = new NamedKeys();
  #unnamed = 0;
  /** The keys since the last list of seals. */
  #unlisted: FoundKey[] = [];
  #names: NameParity | undefined;
  /** The field that lists the last keys before a break. */
  #lastList: Uint8Array | undefined;

  /** The position of the first key that waits for its seal. */
  get unlistedFrom(): number | undefined {
    return this.#unlisted[0]?.start;
  }

  /** The clauses of a summary that report the keys. */
  get findings(): string[] {
    const unnamed = `${this.#unnamed} ${this.#unnamed === 1 ? "key" : "keys"} of unknown name`;
    return [
      ...(this.#skipped.size > 0 ? [`skipped ${this.#skipped.text("unreadable ")}`] : []),
      ...(this.#missing.size > 0 ? [`the file lacks ${this.#missing.text()}`] : []),
      ...(this.#unnamed > 0 ? [`the file lacks ${unnamed}`] : []),
    ];
  }

  addKey(found: FoundKey): void {
    this.#found++;
    if (!this.#stated.isPresent) {
      this.#keepIf(found.seal !== undefined, found);
      return;
    }
    // No list is that long, so the lists of these keys are lost.
    if (this.#unlisted.length === MAX_LISTED_KEYS)
      this.edits.push({ start: found.start, end: found.start, bytes: this.#listUnsealed() });
    this.#unlisted.push({ ...found, key: found.key.slice() });
  }

  addField(name: string, value: Uint8Array, range: Range): void {
    const stated = this.#stated.add(name, value);
    if (!this.#stated.isPresent) return;
    if (name === DIGEST_FIELD.names) this.#names = NameParity.decode(value);
    else if (name === DIGEST_FIELD.total) this.edits.push(range);
    else if (stated !== undefined) {
      // A malformed list says nothing about its keys.
      const bytes = stated.length === 0 ? this.#listUnsealed() : this.#compare(stated);
      this.edits.push({ ...range, bytes });
    }
  }

  /**
   * Takes the list of the keys before a break, and returns the position after the last key that it
   * confirms. The keys after that position may be misread parts of a value.
   */
  endWith(stated: SealList): number {
    const [seals, from] = [sealsIn(stated), this.unlistedFrom!];
    const isListed = ({ seal }: FoundKey) => seal !== undefined && seals.has(seal);
    const keys = this.#unlisted.splice(0);
    keys.length = keys.findLastIndex(isListed) + 1;
    const list = new SealList();
    for (const found of keys) if (this.#keepIf(isListed(found), found)) list.add(found.seal!);
    this.#lastList = field(DIGEST_FIELD.list, list.encode());
    return keys.at(-1)?.end ?? from;
  }

  /** Returns the digest fields that must end the edited file. */
  finish(): Uint8Array {
    const { isPresent, total, listed } = this.#stated;
    if (!isPresent) return new Uint8Array(0);
    // A list is missing with all of its keys.
    const uncounted = total - Math.max(listed, this.#found);
    if (uncounted > 0) this.#unnamed += uncounted;
    const list = this.#lastList ?? this.#listUnsealed();
    return concat([list, field(DIGEST_FIELD.total, fromLatin1(String(this.kept)))]);
  }

  /** Judges the waiting keys by their list, and returns the field that lists the intact ones. */
  #compare(stated: SealList): Uint8Array {
    const [keys, names, unmatched] = [this.#unlisted.splice(0), this.#names, sealsIn(stated)];
    const list = new SealList();
    const skipped: FoundKey[] = [];
    for (const [at, found] of keys.entries()) {
      const { database, key, seal } = found;
      const isMatch = seal !== undefined && unmatched.delete(seal);
      const isUnsealed = seal !== undefined && at < stated.length && stated.at(at) === NO_SEAL;
      if (isMatch) names?.toggle(groupOf(seal), database, key);
      if (this.#keepIf(isMatch || isUnsealed, found)) list.add(isMatch ? seal : NO_SEAL);
      else skipped.push(found);
    }
    const present = skipped.map(({ database, key }) => [database, key, "different"] as const);
    const missing = names === undefined ? [] : missingKeys(names, unmatched, present);
    for (const [database, key] of missing) this.#missing.add({ database, key: key! });
    this.#unnamed += Math.max(0, stated.length - keys.length - missing.length);
    this.#names = undefined;
    return field(DIGEST_FIELD.list, list.encode());
  }

  /** Keeps the waiting keys that can be read, and returns a field that lists them without seals. */
  #listUnsealed(): Uint8Array {
    const list = new SealList();
    for (const found of this.#unlisted.splice(0))
      if (this.#keepIf(found.seal !== undefined, found)) list.add(NO_SEAL);
    return field(DIGEST_FIELD.list, list.encode());
  }

  #keepIf(isIntact: boolean, found: FoundKey): boolean {
    if (isIntact) this.kept++;
    else {
      this.#skipped.add(found);
      this.edits.push({ start: found.start, end: found.end });
    }
    return isIntact;
  }
}

function field(name: string, value: Uint8Array): Uint8Array {
  const output = new RdbOutput().u8(RDB_PART.auxiliary).string(fromLatin1(name));
  return output.length(value.length).raw(value).done();
}
