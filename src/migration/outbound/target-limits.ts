// Knows which keys the target of an outbound migration cannot store, and finds them in the source
// before the target is changed.

import { MARKER_KEY } from "../../backup/migration-marker.ts";
import { ringDatabasesOf } from "../../backup/rdb/fit-memory.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { bytesOf, errorOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { FILTER_TYPE } from "../../store/bloom/type.ts";
import { JSON_TYPE } from "../../store/json/type.ts";
import { SUGGESTIONS_TYPE } from "../../store/suggestions/type.ts";
import { unstorable } from "./key-writer.ts";
import type { SideConnection } from "./side-connection.ts";
import type { RingletSource } from "./source.ts";
import type { CopyTarget } from "./target.ts";

const SCAN_COUNT = 10_000;
/** The types that Redis and Valkey have only with a module, each with the command that writes it. */
const MODULE_TYPES = [
  { type: JSON_TYPE.name, command: "JSON.SET", what: "a JSON document" },
  { type: FILTER_TYPE.name, command: "BF.LOADCHUNK", what: "a Bloom filter" },
  { type: SUGGESTIONS_TYPE.name, command: "FT.SUGADD", what: "a suggestion dictionary" },
] as const;

export class TargetLimits {
  /** Returns true for a ring database of the target. */
  isRing: (database: number) => boolean = () => false;
  /** False if RESTORE is disabled or forbidden. */
  canRestore = false;
  /** The target's proto-max-bulk-len. Undefined if it does not report the setting. */
  maxArgumentBytes: number | undefined;
  /** True if the source reports memcached flags, and the target stores them. */
  movesFlags = false;
  readonly #target: CopyTarget;
  /** The reasons by the name of the type. */
  readonly #refusals = new Map<string, string>();

  constructor(target: CopyTarget) {
    this.#target = target;
  }

  /** Asks the target. Rejects with MIGRATION_COMMAND_REFUSED for a key that it cannot store. */
  async check(source: RingletSource): Promise<void> {
    const { control, server, cluster } = this.#target;
    if (cluster !== undefined) this.isRing = await ringDatabasesOf(control);
    // A server that runs the command complains about the last argument.
    const reply = await control.ask("RESTORE", MARKER_KEY, 0, "", "X");
    this.canRestore = !/^(NOPERM|ERR unknown)/.test(errorOf(reply) ?? "");
    const limits = this.#target.nodes.map((node) => node.setting("proto-max-bulk-len"));
    this.maxArgumentBytes = Math.min(...(await Promise.all(limits)).map(Number)) || undefined;
    const hasFlags = async (node: SideConnection) =>
      /^ERR wrong number/.test(errorOf(await node.ask("RINGLET", "GET-FLAGS")) ?? "");
    this.movesFlags = !server && (await hasFlags(control)) && (await hasFlags(source.node));
    for (const { type, command, what } of MODULE_TYPES) {
      // A server that has the command complains about the missing arguments.
      if (!errorOf(await control.ask(command))?.startsWith("ERR unknown command")) continue;
      this.#refusals.set(
        type,
        `it is ${what}, and the target has no command ${command}. Load the module on the target, or delete the keys of the type ${type}`,
      );
    }
    if (server === "valkey") {
      this.#refusals.set(
        FILTER_TYPE.name,
        `it is a Bloom filter, and Valkey's filters use another hash. Delete the keys of the type ${FILTER_TYPE.name}`,
      );
    }
    for (const [database, size] of await source.countKeys()) {
      if (size === 0) continue;
      await source.node.require("SELECT", database);
      for (const type of [undefined, ...this.#refusals.keys()]) {
        const refusal = this.refusalOf(database, type);
        const key = refusal && (await findKey(source.node, type));
        if (key) throw unstorable(database, key, refusal);
      }
    }
  }

  /** Returns why the target cannot store a key. `moduleType` is undefined for Redis's own types. */
  refusalOf(database: number, moduleType: string | undefined): string | undefined {
    const { databases, server } = this.#target;
    if (database < databases) return moduleType && this.#refusals.get(moduleType);
    const has = databases === 1 ? "only database 0" : `only ${databases} databases`;
    const remedy =
      databases === 1
        ? "Move the keys there"
        : `Raise its ${server ? "setting databases" : "--databases"}`;
    return `the target has ${has}. ${remedy}, or delete them`;
  }
}

async function findKey(node: SideConnection, type: string | undefined) {
  const filter = type === undefined ? [] : ["TYPE", type];
  let cursor = "0";
  do {
    const [next, page] = itemsOf(
      await node.require("SCAN", cursor, "COUNT", SCAN_COUNT, ...filter),
    );
    const [key] = itemsOf(page);
    if (key !== undefined) return bytesOf(key);
    cursor = stringOf(next);
  } while (cursor !== "0");
  return undefined;
}
