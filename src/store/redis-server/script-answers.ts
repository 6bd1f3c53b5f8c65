// What the scripts of a server are asked and answer, as keys, stamps and effects.

import { latin1 } from "../../base/latin1.ts";
import type { RespValue } from "../../codec/resp-value.ts";
import type { Effect } from "../replication/effect.ts";
import { nodeOf, type Stamp, timeOf } from "../replication/stamp.ts";
import { textOf } from "./server-scripts.ts";

/** A command for the server. */
export interface StampedCommand {
  readonly args: readonly Uint8Array[];
  readonly keys: readonly Uint8Array[];
  /**
   * What becomes of its keys: "replaced" and "removed", whatever was there, so that they get its
   * stamp though they may be as they were; or that depends.
   */
  readonly leaves: "replaced" | "removed" | "depends";
}

/**
 * What the script "stamp" is told of a key: it is stamped where it has changed, always, or where it
 * is gone.
 */
const MARKS = { depends: "0", replaced: "1", removed: "2" } as const;

/** The keys of commands, each once, and a mark for each. */
export function keysOf(commands: readonly StampedCommand[]): {
  readonly keys: readonly Uint8Array[];
  readonly marks: string;
} {
  const [first, second] = commands;
  if (first !== undefined && second === undefined) {
    return { keys: first.keys, marks: MARKS[first.leaves].repeat(first.keys.length) };
  }
  const found = new Map<string, { readonly key: Uint8Array; isWritten: boolean }>();
  for (const { keys, leaves } of commands) {
    // What one has removed, another may have made anew.
    const isWritten = leaves !== "depends";
    for (const key of keys) {
      const name = latin1(key);
      const known = found.get(name);
      if (known === undefined) found.set(name, { key, isWritten });
      else known.isWritten ||= isWritten;
    }
  }
  const all = [...found.values()];
  return {
    keys: all.map(({ key }) => key),
    marks: all.map(({ isWritten }) => MARKS[isWritten ? "replaced" : "depends"]).join(""),
  };
}

/** The stamp that answers of scripts begin with. */
export function stampOf([ms, tail]: readonly RespValue[]): Stamp {
  return { ms: Number(textOf(ms!)), tail: Number(textOf(tail!)) };
}

export function effectOf(
  key: Uint8Array,
  stamp: Stamp,
  kind: string,
  expiry: string,
  value: RespValue | undefined,
): Effect | undefined {
  const common = { database: 0, key, stamp: timeOf(stamp), node: nodeOf(stamp) };
  if (kind === "n") return undefined;
  if (kind === "t") return { ...common, kind: "tombstone", expiry: 0, bytes: NOTHING };
  return {
    ...common,
    kind: kind === "s" ? "value" : "object",
    expiry: Number(expiry),
    bytes: bytesOf(value!),
  };
}

export function bytesOf(value: RespValue): Uint8Array {
  return value.type === "bulk" ? value.bytes : NOTHING;
}

const NOTHING = new Uint8Array(0);
