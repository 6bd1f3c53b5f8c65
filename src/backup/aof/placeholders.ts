// Stands in for the keys of unsupported types while an append-only file is replayed. Later commands
// may rename, move, expire or delete such a key, so only the result says which keys are skipped.

import { randomUUID } from "node:crypto";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { expiring, words } from "../../native-snapshot/commands/command-words.ts";
import { type Command, nameOf } from "../../native-snapshot/commands/read-commands.ts";
import { VALKEY_FILTER_TYPE } from "../../rdb/bloom/format.ts";
import { ARRAY_TYPE_NAME } from "../../rdb/read-file.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { UnsupportedKeys } from "../rdb/unsupported-keys.ts";
import type { StagingNode } from "./staging-node.ts";

/** The write commands of each type, whose first argument is the key, and the type's name. */
const TYPES: readonly (readonly [commands: RegExp, typeName: string])[] = [
  [/^ar(set|mset|insert|ring|seek|del|delrange)$/, ARRAY_TYPE_NAME],
  [/^v(add|rem|setattr)$/, "vectorset"],
  [/^bf\.(insert|load)$/, VALKEY_FILTER_TYPE],
  [/^cf\./, "MBbloomCF"],
  [/^cms\./, "CMSk-TYPE"],
  [/^topk\./, "TopK-TYPE"],
  [/^tdigest\./, "TDIS-TYPE"],
  [/^ts\./, "TSDB-TYPE"],
  [/^graph\./, "graphdata"],
];
/** The commands that give a value another name, which is their second argument. */
const RENAMING = /^(rename|renamenx|copy)$/;

/** Returns the unsupported type that a command writes, if any. `name` is in lower case. */
export const unsupportedTypeOf = (name: string): string | undefined =>
  TYPES.find(([commands]) => commands.test(name))?.[1];

export class Placeholders {
  /** A placeholder is a string of this prefix and the name of the type. */
  readonly #prefix = `${randomUUID()}:`;
  /** The keys that may hold a placeholder, in any database, with one character per byte. */
  readonly #keys = new Set<string>();

  /** Returns the commands that create a placeholder, unless the key exists. */
  create(key: Uint8Array, typeName: string, expiry = 0n): Command[] {
    this.#keys.add(latin1(key));
    return [words(["SET", key, this.#prefix + typeName, "NX"]), ...expiring(key, expiry)];
  }

  /** Returns true if a command has failed because it adds to the placeholder of a Valkey filter. */
  explains(command: Command, error: string): boolean {
    return (
      error.startsWith("WRONGTYPE") &&
      nameOf(command).startsWith("bf.") &&
      this.#keys.has(latin1(command[1]!))
    );
  }

  /** Must be called for each replayed command. */
  follow(name: string, [, from, to]: Command): void {
    if (this.#keys.size === 0 || to === undefined || !RENAMING.test(name)) return;
    if (this.#keys.has(latin1(from!))) this.#keys.add(latin1(to));
  }

  /** Deletes the placeholders after the replay, and resolves to those that have not expired. */
  async remove(stagings: readonly StagingNode[]): Promise<UnsupportedKeys> {
    const found = new UnsupportedKeys();
    const keys = [...this.#keys].map((key) => fromLatin1(key));
    const now = Date.now();
    for (const staging of keys.length === 0 ? [] : stagings) {
      for (let database = 0; database < MAX_DATABASES; database++) {
        await staging.connection.require("SELECT", database);
        for (const key of keys) {
          const value = staging.shortString(database, key);
          if (!value?.startsWith(this.#prefix)) continue;
          const typeName = value.slice(this.#prefix.length);
          if (staging.hasLiveKey(database, key, now)) found.add(database, typeName, key);
          await staging.connection.require("DEL", key);
        }
      }
    }
    return found;
  }
}
