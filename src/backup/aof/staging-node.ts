// A private standalone node inside the importing process, in which an append-only file is replayed
// or the data of a bucket is staged. It has no listener, no disk and no administrative commands, and
// nothing expires in it.

import { latin1 } from "../../base/latin1.ts";
import { SILENT } from "../../base/logger.ts";
import { SETTINGS } from "../../base/settings/setting-table.ts";
import { functionsIn } from "../../bucket/table/server-values.ts";
import type { LoadedData } from "../../bucket/table/table-loader.ts";
import { ClientConnections } from "../../client/client-connections.ts";
import type { Codec } from "../../codec/codec.ts";
import { ServedNode } from "../../doors/served-node.ts";
import { RingletNode } from "../../node-lifecycle/node.ts";
import { dumpValue, dumpValues } from "../../rdb/dump-value.ts";
import { nodeCommands, redisValues } from "../../runtime/node/all-commands.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import { PROCESS_FACTS } from "../../runtime/node/process-facts.ts";
import { loadTypes } from "../../runtime/node/wasm/kernel.ts";
import type { Command } from "../../store/command.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import type { ValueFormat } from "../../store/value-format.ts";
import type { Progress } from "../progress.ts";
import { NodeConnection } from "../rdb/node-connection.ts";

/** Commands without keys that servers write to an append-only file. */
const LOGGED_SESSION_COMMANDS = ["select", "function", "script", "ping", "publish", "spublish"];
/** Commands that a client sends during its handshake. */
const GREETINGS = ["hello", "client"];

const SHORT_BYTES = 256;

export class StagingNode {
  readonly connection: NodeConnection;
  readonly #served: ServedNode;
  readonly #keyspace = new Map<string, Command>();

  /**
   * `streamType` is the RDB encoding in which DUMP returns streams. The node starts with the keys,
   * search indexes and functions in `loaded`. `now` replaces the system clock.
   */
  constructor(
    codec: Codec,
    streamType: number,
    progress: Progress,
    loaded?: LoadedData,
    now?: () => number,
  ) {
    for (const command of nodeCommands.keyspace) {
      this.#keyspace.set(command.name, command);
    }
    const node = new RingletNode({
      runtime: now === undefined ? nodeRuntime : { ...nodeRuntime, now },
      kernel: loaded?.kernel ?? loadTypes(),
      loaded,
      log: SILENT,
      settings: {
        databases: MAX_DATABASES,
        maxBulkBytes: SETTINGS.maxBulkBytes.max,
        maxRequestBytes: 2 * SETTINGS.maxBulkBytes.max,
        outputLimitBytes: 0,
        activeExpiry: false,
      },
    });
    node.store.setLoading(true);
    node.store.valueFormat = {
      ...redisValues,
      dump: (call) => dumpValue(call, streamType),
      dumpSeveral: (call, hasDigests) => dumpValues(call, hasDigests, streamType),
    } satisfies ValueFormat;
    const session = nodeCommands.session.filter(
      ({ name }) => LOGGED_SESSION_COMMANDS.includes(name) || GREETINGS.includes(name),
    );
    const commands = { ...nodeCommands, session };
    this.#served = new ServedNode({ node, facts: PROCESS_FACTS, commands });
    if (loaded) this.#served.dispatcher.scripts!.libraries.remember(functionsIn(loaded.values));
    const client = new ClientConnections(this.#served.clientParts(codec)).open({});
    this.connection = new NodeConnection(client, "the staging node", progress);
  }

  /** Returns whether a command can be replayed. A blocking command cannot: it might never end. */
  canReplay(name: string): boolean {
    const command = this.#keyspace.get(name);
    if (command === undefined) return LOGGED_SESSION_COMMANDS.includes(name);
    return !command.flags.includes("blocking");
  }

  /** Looks up a keyspace command by name. */
  commandNamed(name: string): Command | undefined {
    return this.#keyspace.get(name);
  }

  /** Returns whether a key exists and has not expired at the time `now`. */
  hasLiveKey(index: number, key: Uint8Array, now: number): boolean {
    const { store } = this.#served.node;
    const database = store.databases[index]!;
    const entry = database.peek(store.place(key));
    return entry !== 0 && (database.expiry(entry) || Number.POSITIVE_INFINITY) > now;
  }

  /** Returns the value of a key if it is a short string, with one character per byte. */
  shortString(index: number, key: Uint8Array): string | undefined {
    const { store } = this.#served.node;
    const database = store.databases[index]!;
    const entry = database.peek(store.place(key));
    const isShort =
      entry !== 0 && !database.isObject(entry) && database.length(entry) <= SHORT_BYTES;
    return isShort ? latin1(database.value(entry)) : undefined;
  }

  close(): Promise<void> {
    return this.#served.close();
  }
}
