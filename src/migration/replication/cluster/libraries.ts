// Tracks the function libraries of each primary. A Redis Cluster does not replicate them between
// its primaries, whereas the target has one set for all keys.

import { keyword } from "../../../backup/aof/rewrite.ts";
import { MigrationError, UnsafeCutover } from "../../../backup/migration-errors.ts";
import { sameBytes } from "../../../base/same-bytes.ts";
import { stringOf } from "../../../codec/resp-value.ts";
import type { Command } from "../../../native-snapshot/commands/read-commands.ts";
import { readFunctions } from "../../../rdb/functions.ts";

export class Libraries {
  /** The code of each library, by name. */
  readonly codes = new Map<string, Uint8Array>();

  replaceAll(codes: readonly Uint8Array[]): void {
    this.codes.clear();
    for (const code of codes) this.#add(code);
  }

  /** Applies a FUNCTION command that has succeeded on the primary. Throws MigrationError. */
  apply(command: Command): void {
    const action = keyword(command, 1);
    if (action === "load") this.#add(command.at(-1)!);
    else if (action === "delete") this.codes.delete(decode(command[2]!));
    else if (action === "flush") this.codes.clear();
    else {
      const codes = action === "restore" ? readFunctions(command[2]!) : undefined;
      if (codes === undefined) {
        throw new MigrationError(
          "MIGRATION_COMMAND_REFUSED",
          `the target cannot apply FUNCTION ${action.toUpperCase()}`,
        );
      }
      if (keyword(command, 3) === "flush") this.codes.clear();
      for (const code of codes) this.#add(code);
    }
  }

  #add(code: Uint8Array): void {
    const name = /^#!.*?\sname=["']?(\w+)/i.exec(decode(code))?.[1] ?? "";
    this.codes.set(name, code.slice());
  }
}

const decode = (bytes: Uint8Array): string => stringOf({ type: "bulk", bytes });

/**
 * Returns the libraries that any primary has. If two primaries disagree, it throws UnsafeCutover,
 * or with `isForced` takes the code of the first.
 */
export function allLibraries(
  primaries: readonly { readonly at: string; readonly libraries: Libraries }[],
  isForced: boolean,
): Uint8Array[] {
  const found = new Map<string, { readonly at: string; readonly code: Uint8Array }>();
  for (const { at, libraries } of primaries) {
    for (const [name, code] of libraries.codes) {
      const other = found.get(name);
      if (other === undefined) found.set(name, { at, code });
      else if (!isForced && !sameBytes(other.code, code)) {
        throw new UnsafeCutover(
          `the function library ${name} differs between the primaries at ${other.at} and ${at}. Load the same code on every primary with FUNCTION LOAD REPLACE, and then cut over`,
        );
      }
    }
  }
  return [...found.values()].map(({ code }) => code);
}
