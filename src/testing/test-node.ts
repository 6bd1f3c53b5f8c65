/** A standalone node for tests. It starts synchronously, has no listener, and holds no handle. */

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { SILENT } from "../base/logger.ts";
import { parseSetting } from "../base/settings/settings.ts";
import { ServedNode } from "../doors/served-node.ts";
import { RingletNode } from "../node-lifecycle/node.ts";
import { PROCESS_FACTS } from "../runtime/node/process-facts.ts";
import { loadTypes } from "../runtime/node/wasm/types-kernel.ts";
import type { Access } from "../server/access.ts";
import type { CommandSet, LazyCommands, PartialDispatcher } from "../server/command-set.ts";
import { firstCommands } from "../server/first-commands.ts";
import { isMissing, takeCommands } from "../server/late-commands.ts";
import { EMBEDDED_ADDRESS } from "../transport/embedded-address.ts";
import { memoryPipe } from "../transport/memory-pipe.ts";
import type { ByteStream } from "../transport/stream.ts";
import { withAdminCommands } from "./admin-commands.ts";
import { TestClock, type TestFile } from "./clock.ts";
import { TestSocket } from "./test-socket.ts";

/** Loads the commands that a node does not start with. */
export type LoadCommands = () => typeof import("../runtime/node/all-commands.ts");

export interface TestNodeParts {
  readonly file: TestFile;
  readonly loadCommands: LoadCommands;
  /** The address that INFO and CLUSTER report. Nothing listens on it. */
  readonly address: HostPort;
  /** Makes the node act as a Redis Cluster with one master. */
  readonly clusterEnabled: boolean;
  /** Makes the node also answer SENTINEL, with itself as the master. */
  readonly isSentinel: boolean;
}

/** The name and the arguments of a command. */
export type Words = readonly (string | Uint8Array)[];

/** This many bytes at the start of a request tell it from other requests. */
const REQUEST_PREFIX_BYTES = 256;

/** The default of `proto-max-bulk-len` in Redis. */
const REDIS_MAX_BULK_BYTES = 512 * 1024 * 1024;

export class TestNode {
  readonly #clock: TestClock;
  readonly #served: ServedNode;
  #connections = 0;
  #latest: { readonly connection: number; readonly bytes: Uint8Array } | undefined;

  constructor({ file, loadCommands, address, clusterEnabled, isSentinel }: TestNodeParts) {
    let served: ServedNode | undefined;
    this.#clock = new TestClock(file, {
      isWaiting: () => served !== undefined && isWaiting(served),
      hearsExpiry: () => served !== undefined && hearsExpiry(served),
      latestRequest: () => {
        const { connection = 0, bytes = new Uint8Array() } = this.#latest ?? {};
        return `${connection} ${String.fromCharCode(...bytes.subarray(0, REQUEST_PREFIX_BYTES))}`;
      },
    });
    const node = new RingletNode({
      runtime: this.#clock,
      kernel: loadTypes(),
      log: SILENT,
      settings: {
        clusterEnabled,
        ...(isSentinel && { answerAs: "any" }),
        maxBulkBytes: REDIS_MAX_BULK_BYTES,
        ...databasesOf(file),
      },
    });
    const loadAll = () => {
      const { nodeCommands, redisValues } = loadCommands();
      node.store.valueFormat = redisValues;
      return { ...nodeCommands, session: withAdminCommands(nodeCommands.session) };
    };
    const commands = { ...firstCommands, late: loadedAtOnce(loadAll) };
    served = new ServedNode({ node, facts: PROCESS_FACTS, commands });
    acceptAnyLogin(served.dispatcher.access);
    served.dispatcher.state.replicaOf = async (primary) => {
      if (primary !== undefined) throw new Error("a test node connects to no other server");
    };
    void served.listen(async () => ({ ...address, close: async () => {} }));
    this.#served = served;
  }

  /** Returns a new connection. */
  socket(): TestSocket {
    return new TestSocket(() => this.#connect());
  }

  /**
   * Runs commands that do not block, regardless of the node's password. Throws RingletError
   * BAD_ARGUMENT at the first error reply, with `what` as the subject of the message.
   */
  run(what: string, commands: readonly Words[]): void {
    const [ours, theirs] = memoryPipe(EMBEDDED_ADDRESS);
    let reply = "";
    const received = (bytes: Uint8Array) => {
      reply ||= Buffer.from(bytes).toString();
    };
    ours.start({ received, ended() {}, drained() {}, closed() {} });
    this.#served.acceptEmbedded(theirs);
    try {
      for (const words of commands) {
        reply = "";
        this.#clock.catchUp(() => ours.write(encode(words)));
        if (!reply.startsWith("-")) continue;
        throw new RingletError("BAD_ARGUMENT", `${what} failed: ${reply.slice(1).trim()}`);
      }
    } finally {
      ours.end();
    }
  }

  #connect(): ByteStream {
    const connection = ++this.#connections;
    const [ours, theirs] = memoryPipe(EMBEDDED_ADDRESS);
    const write = ours.write.bind(ours);
    ours.write = (bytes) =>
      this.#clock.catchUp(() => {
        this.#latest = { connection, bytes };
        write(bytes);
      });
    this.#served.accept(theirs);
    return ours;
  }
}

/** A module mapping leaves no place for options, so the setting comes from its variable. */
function databasesOf({ globals }: TestFile): { databases?: number } {
  const text = (globals as Partial<typeof globalThis>).process?.env.RINGLET_DATABASES?.trim();
  return text ? { databases: parseSetting("databases", text) } : {};
}

function isWaiting({ dispatcher }: ServedNode): boolean {
  return dispatcher.clients.blocked > 0 || dispatcher.pause.mode !== undefined;
}

function hearsExpiry({ node, dispatcher }: ServedNode): boolean {
  return node.settings.get("keyspaceEvents") !== "" || dispatcher.tracking.counts.clients > 0;
}

/** Like lateCommands(), but without a delay in which the test could advance its timers. */
const loadedAtOnce =
  (loadAll: () => CommandSet) =>
  (dispatcher: PartialDispatcher): LazyCommands => {
    let isLoaded = false;
    return {
      awaits(args) {
        if (isLoaded || !isMissing(dispatcher, args)) return undefined;
        takeCommands(dispatcher, loadAll());
        isLoaded = true;
        return undefined;
      },
    };
  };

/**
 * An unchanged application logs in with the credentials of its real server. They are accepted
 * until the test sets a password or defines a user.
 */
function acceptAnyLogin(access: Access): void {
  const isUnprotected = () => access.isOpen && access.users?.isDefined !== true;
  const login = access.login.bind(access);
  const isNeedless = access.isNeedless.bind(access);
  access.isNeedless = (secret) => !isUnprotected() && isNeedless(secret);
  access.login = (call, credentials, welcome) =>
    isUnprotected() ? void welcome(call.reply) : login(call, credentials, welcome);
}

function encode(words: Words): Uint8Array {
  const parts = words.flatMap((word) => [`$${Buffer.byteLength(word)}\r\n`, word, "\r\n"]);
  return Buffer.concat([`*${words.length}\r\n`, ...parts].map((part) => Buffer.from(part)));
}
