// Finds the damage in an RDB file, and the edits that leave a valid file with the other keys.

import { fromLatin1 } from "../../base/latin1.ts";
import { PAYLOAD_BYTES, RDB_PART } from "../../base/layouts/rdb.ts";
import { concat } from "../../codec/concat.ts";
import { digestOfEncoded } from "../../rdb/digest-value.ts";
import { passValue } from "../../rdb/pass-value.ts";
import { broken, RdbError } from "../../rdb/rdb-error.ts";
import {
  type FileEnd,
  HEAD_BYTES,
  hasChecksum,
  passBeforeKey,
  readFile,
  UnreadableValueError,
  versionIn,
} from "../../rdb/read-file.ts";
import { TimeSlice } from "../time-slice.ts";
import { DamagedKeys, type Edit } from "./damaged-keys.ts";
import { DIGEST_FIELD, NO_SEAL, SealList, sealOf } from "./digest-fields.ts";
import type { ReadableFile } from "./files.ts";
import { hasCommands } from "./import-checked.ts";
import { type KeyBoundary, KeyReader } from "./key-reader.ts";
import { PIECE_BYTES } from "./rdb-file.ts";
import { inSlices } from "./seal-check.ts";

export interface Damage {
  /** Sorted by position. The edited file has no checksum. */
  readonly edits: readonly Edit[];
  /** Describes the damage, and the keys that the edits remove. */
  readonly findings: string;
  /** Set if the edited file is not worth importing, with the reason. */
  readonly refusal: string | undefined;
}

/** The position from which a file cannot be read. */
interface Break {
  readonly position: number;
  readonly cause: RdbError;
}

/** The start of a field with a list of seals, up to its value. */
const LIST_HEAD = Buffer.from([
  RDB_PART.auxiliary,
  DIGEST_FIELD.list.length,
  ...fromLatin1(DIGEST_FIELD.list),
]);

/** Resolves to undefined if the file is intact. */
export const findDamage = (file: ReadableFile, module: WebAssembly.Module) =>
  new DamageSurvey(file, module).run();

class DamageSurvey {
  readonly #file: ReadableFile;
  readonly #module: WebAssembly.Module;
  readonly #version: number;
  readonly #slice = new TimeSlice();
  readonly #keys = new DamagedKeys();
  /** The start of the part that is being read. */
  #boundary: KeyBoundary = { position: HEAD_BYTES, database: 0 };

  constructor(file: ReadableFile, module: WebAssembly.Module) {
    this.#file = file;
    this.#module = module;
    this.#version = versionIn(file.read(0, HEAD_BYTES))!;
  }

  async run(): Promise<Damage | undefined> {
    for (;;) {
      const end = await this.#readOn().catch((error: unknown) => this.#skipKey(error));
      if (end !== undefined) return "cause" in end ? this.#endAtBreak(end) : this.#endAt(end);
    }
  }

  async #readOn(): Promise<FileEnd> {
    const input = this.#file.input(this.#boundary.position);
    const range = () => ({ start: this.#boundary.position, end: input.position });
    const parts = readFile(input, {
      resumes: { version: this.#version, database: this.#boundary.database },
      readKeys: (database) => {
        this.#boundary = { position: input.position, database };
        return [];
      },
      onField: (name, value) => this.#keys.addField(name, value, range()),
    });
    for (let next = parts.next(); ; next = parts.next()) {
      if (next.done) return next.value;
      const part = next.value;
      if (!("key" in part)) continue;
      const { database, key, expiry } = part;
      let seal = NO_SEAL;
      if (part.is === "key") {
        const { digest } = await inSlices(digestOfEncoded(input, part), this.#slice).catch(
          (error: unknown) => {
            throw error instanceof RdbError ? new UnreadableValueError(key, error) : error;
          },
        );
        seal = sealOf(database, key, expiry, digest);
      }
      this.#keys.addKey({ database, key, seal, ...range() });
    }
  }

  /** Moves past the key that has caused an error. Returns a break if its end is unknown. */
  #skipKey(cause: unknown): Break | undefined {
    if (!(cause instanceof RdbError)) throw cause;
    const { position, database } = this.#boundary;
    if (!(cause instanceof UnreadableValueError)) return { position, cause };
    const input = this.#file.input(position);
    try {
      const type = passBeforeKey(input);
      const key = input.string();
      passValue(input, type, this.#version);
      this.#keys.addKey({ database, key, seal: undefined, start: position, end: input.position });
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
      return { position, cause };
    }
    this.#boundary = { position: input.position, database };
    return undefined;
  }

  async #endAt(end: FileEnd): Promise<Damage | undefined> {
    const file = this.#file;
    const { summedBytes } = end;
    const after = summedBytes + this.#checksumBytes;
    const reader = new KeyReader(file, { module: this.#module, now: 0 });
    const isSummed = (await unlessBroken(() => reader.verify(end, this.#slice))) !== false;
    const rest = await unlessBroken(() =>
      hasCommands({ file, end: after }) ? "commands" : "none",
    );
    // A damaged length can make the reader take any byte for the end of the file, or pass a list.
    const isAstray = (rest !== "none" && !end.isOfAof) || this.#nextList() !== undefined;
    if (!isSummed && isAstray) {
      const cause = broken("a part before it is damaged");
      return this.#endAtBreak({ position: this.#boundary.position, cause });
    }
    const findings = isSummed ? [] : [`the file's checksum is wrong, so ${UNCHECKED}`];
    const damage = this.#damage(this.#boundary.position, findings);
    if (damage.findings === "") return undefined;
    return rest === "commands" ? { ...damage, refusal: AOF_REFUSAL } : damage;
  }

  #endAtBreak({ position, cause }: Break): Damage {
    const { size } = this.#file;
    const isAtEnd = size - position <= this.#checksumBytes;
    if (isAtEnd && this.#file.read(position, 1)[0] === RDB_PART.end)
      return this.#damage(position, [`the file is truncated in its checksum, so ${UNCHECKED}`]);
    const stated = this.#nextList();
    const end = stated === undefined ? position : this.#keys.endWith(stated);
    return this.#damage(end, [
      `the file is truncated or damaged at byte ${end} of ${size}, so any keys from there on are missing, and ${UNCHECKED} (${cause.message})`,
    ]);
  }

  /** Searches for the seals of the last keys that were read, which may follow a break. */
  #nextList(): SealList | undefined {
    const file = this.#file;
    for (let at = this.#keys.unlistedFrom ?? file.size; at < file.size; at += PIECE_BYTES) {
      const piece = file.read(at, Math.min(PIECE_BYTES + LIST_HEAD.length, file.size - at));
      const found = Buffer.from(piece).indexOf(LIST_HEAD);
      if (found < 0) continue;
      try {
        const list = SealList.decode(file.input(at + found + LIST_HEAD.length).string());
        return list.length > 0 && list.countUnsealed() === 0 ? list : undefined;
      } catch (error) {
        if (!(error instanceof RdbError)) throw error;
        break;
      }
    }
    return undefined;
  }

  get #checksumBytes(): number {
    return hasChecksum(this.#version) ? PAYLOAD_BYTES.checksum : 0;
  }

  /** Describes a file that ends at `position`. */
  #damage(position: number, findings: readonly string[]): Damage {
    const keys = this.#keys;
    const bytes = concat([
      keys.finish(),
      Uint8Array.of(RDB_PART.end),
      new Uint8Array(this.#checksumBytes),
    ]);
    const edits = keys.edits.filter(({ start }) => start < position);
    return {
      edits: [
        ...edits.sort((a, b) => a.start - b.start),
        { start: position, end: this.#file.size, bytes },
      ],
      findings: [...keys.findings, ...findings].join("; "),
      refusal: keys.kept === 0 ? "It has no key that can be restored" : undefined,
    };
  }
}

const UNCHECKED = "data without a digest may be damaged";
const AOF_REFUSAL = "The keys of an append-only file cannot be skipped";

/** Resolves to the result of a check, or to false if it throws RdbError. */
async function unlessBroken<T>(check: () => T | Promise<T>): Promise<T | false> {
  try {
    return await check();
  } catch (error) {
    if (!(error instanceof RdbError)) throw error;
    return false;
  }
}
