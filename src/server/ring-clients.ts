// What the ring does for the clients of the RESP door: commands on keys, transactions, watched keys, levels of connections.

import { RingletError } from "../base/errors.ts";
import { latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Settings } from "../base/settings/settings.ts";
import type { RespWriter } from "../codec/resp-writer.ts";
import type { CatalogueRow } from "../engine/catalogue.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { Transaction } from "../engine/transaction.ts";
import type { AntiEntropy } from "../ring/anti-entropy/anti-entropy.ts";
import type { ClientOptions } from "../ring/commands/client-command.ts";
import type { QueuedCommand, WatchedKey } from "../ring/commands/execute-request.ts";
import type { ReplicaTransaction, TransactionReplies } from "../ring/commands/own-copy.ts";
import { errorText } from "../ring/commands/ring-error.ts";
import type { PeerCommandHandler } from "../ring/dynomite/dnode-peers.ts";
import type { HintsView } from "../ring/hints/hints-view.ts";
import type { MemberCapabilities } from "../ring/peers/member-capabilities.ts";
import type { ReplicaSet } from "../ring/placement/topology.ts";
import type { Retry } from "../ring/quorum/host-quorums.ts";
import type { ReplyGates } from "../ring/quorum/reply-gate.ts";
import { waitMs } from "../ring/quorum/speculative-retry.ts";
import type { RingPort } from "../ring/ring-api.ts";
import { RingCommands } from "../ring/ring-commands.ts";
import type { RingCommandsParts } from "../ring/ring-commands-parts.ts";
import type { RetryHandler } from "../ring/turns.ts";
import type { Arguments } from "../store/arguments.ts";
import { CommandError } from "../store/commands/command.ts";
import type { PersistedTable } from "../store/disk/persisted-table.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { Slicer } from "../store/slices/slicer.ts";
import type { ClientState, SessionLevels } from "./client-state.ts";
import type { ClientHandle, ClientRegistry } from "./clients.ts";
import type { Shares } from "./clustering/shares.ts";
import { defaultLevels } from "./default-levels.ts";
import { type ManagedMembers, manageMembers } from "./managing-members.ts";
import type { StrictDoor } from "./strict-door.ts";
import { WriteHolders } from "./write-holders.ts";

/** What the clients' part needs of the ring's driver. */
export interface ClientsRing extends RingPort {
  /** What is agreed on with each member. */
  readonly capabilities: Pick<MemberCapabilities, "with">;
  /** Writes that are kept for members. */
  readonly hints: HintsView;
  onRetry: RetryHandler | undefined;
  onPeerCommand: PeerCommandHandler | undefined;
  readonly replies: Pick<ReplyGates, "isGated" | "settled">;
  /** Compares and repairs replicas; a text: why nothing does. */
  readonly antiEntropy?: Pick<AntiEntropy, "repair"> | string;
  /** Has members leave. */
  readonly keeper?: ManagedMembers;
}

/** What commands on keys depend on of a client's session. */
export type SessionOptions = Pick<ClientState, "database" | "protocol" | "noTouch" | "levels">;

/** What is there with and without a ring. */
export interface ClientsParts {
  readonly store: EmbeddedStore;
  readonly settings: Settings;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly clients: ClientRegistry;
  readonly slicer: Slicer;
  readonly strict: StrictDoor | undefined;
  readonly persisted: PersistedTable | undefined;
  readonly codeOf: RingCommandsParts["codeOf"];
  /** Reads a command that the kernel began, and its name in lower case. */
  readonly parse: (request: Uint8Array) => {
    readonly name: string;
    readonly args: readonly Uint8Array[];
  };
}

export interface RingClientsParts extends ClientsParts {
  readonly ring: ClientsRing;
  /** What keeps the keys in place of the store: see RingCommandsParts. */
  readonly server: RingCommandsParts["server"];
  readonly items: RingCommandsParts["items"];
}

export class RingClients {
  readonly ring: ClientsRing;
  readonly commands: RingCommands;
  /** Who else has what clients write. */
  readonly holders: WriteHolders;
  readonly #settings: Settings;
  readonly #clients: ClientRegistry;
  readonly #parse: RingClientsParts["parse"];

  constructor(parts: RingClientsParts) {
    const { ring, settings } = parts;
    this.ring = ring;
    this.#settings = settings;
    this.#clients = parts.clients;
    this.#parse = parts.parse;
    this.holders = new WriteHolders(parts);
    this.commands = new RingCommands({
      port: ring,
      store: parts.store,
      runtime: parts.runtime,
      log: parts.log,
      slicer: parts.slicer,
      codeOf: parts.codeOf,
      requestTimeoutMs: () => settings.get("requestTimeoutMs"),
      waitMs: () => waitMs(settings),
      rememberedWrites: () => settings.get("rememberedWrites"),
      maxFrameBytes: () => settings.get("maxFrameBytes"),
      server: parts.server,
      items: parts.items,
    });
    ring.onRetry = (retry) => this.#runAgain(retry);
    ring.onPeerCommand = (args, isForwarded) => this.commands.runForPeer(args, isForwarded);
    parts.clients.onAdd(({ session }) => session.setLevels(this.defaultLevels));
  }

  /** The levels that connections begin with. */
  get defaultLevels(): SessionLevels {
    return defaultLevels(this.#settings);
  }

  /** RINGLET MEMBER. */
  manageMembers(call: Parameters<typeof manageMembers>[0]): LaterReply | undefined {
    return manageMembers(call, this.ring.keeper);
  }

  /** Runs a command on keys. Undefined: it has none, and runs as on a single node. */
  run(
    session: ClientState,
    row: CatalogueRow,
    args: Arguments,
    shares: Pick<Shares, "keysOf">,
  ): Promise<Uint8Array> | undefined {
    const client = this.#optionsOf(session);
    const [name, words, after] = [row.fullName, copied(args), this.#earlier(session)];
    if (row.write) this.#noteWritten(session, words[row.facts.keys.first || FIRST_KEY_OF_SCRIPT]);
    return this.commands.run({
      name,
      args: words,
      client,
      after,
      share: () => shares.keysOf(session),
    });
  }

  /** Notes where WAIT is to look. */
  #noteWritten(session: ClientState, key: Uint8Array | undefined): void {
    const { ring } = this;
    session.writtenSet = key === undefined ? -1 : ring.sets.indexOf(ring.replicasOf(key));
  }

  /** The same for a command that the kernel does not see; `after`: the client's commands that it comes after have their replies. */
  runFor(
    session: SessionOptions,
    name: string,
    args: readonly Uint8Array[],
    after: Promise<void> | undefined,
  ): Promise<Uint8Array> | undefined {
    return this.commands.run({ name, args, client: this.#optionsOf(session), after });
  }

  /** WATCH for such a client: the versions of keys that have one replica set. Rejects with RingletError. */
  versionsFor(
    session: SessionOptions,
    keys: readonly Uint8Array[],
    after: Promise<void> | undefined,
  ): Promise<readonly WatchedKey[]> {
    return this.commands.versions(keys, this.#optionsOf(session), after);
  }

  /** EXEC for such a client. Rejects with RingletError. */
  transactionFor(
    session: SessionOptions,
    set: ReplicaSet,
    {
      commands,
      watched,
    }: Pick<ReplicaTransaction, "watched"> & { commands: readonly QueuedCommand[] },
    after: Promise<void> | undefined,
  ): Promise<TransactionReplies> {
    return this.commands.transaction(set, commands, watched, this.#optionsOf(session), after);
  }

  /** Checks that a command can be part of the transaction that is open, and notes its keys. Throws CommandError. */
  join(session: ClientState, transaction: Transaction, name: string, args: Arguments): void {
    try {
      const before = transaction.set ?? session.watched.set;
      transaction.set = this.commands.join(before, { name, args: copied(args) });
    } catch (error) {
      if (error instanceof RingletError) throw new CommandError(errorText(error));
      throw error;
    }
  }

  /** WATCH: notes the versions of keys as their executor's level has them. */
  async watch(session: ClientState, args: Arguments): LaterReply {
    const keys = copied(args).slice(1);
    try {
      const set = this.commands.joinKeys(session.watched.set, keys);
      const after = this.#earlier(session);
      const watched = await this.commands.versions(keys, this.#optionsOf(session), after);
      session.watched.addInRing(watched, set);
      return (reply) => reply.ok();
    } catch (error) {
      const text = this.commands.textOf(error, "watch");
      return (reply) => reply.error(text);
    }
  }

  /**
   * EXEC: the commands on keys run at their executor, nothing of another client in between; then the others run here, each
   * reply in its place. `runHere` runs one of those.
   */
  async exec(
    runHere: (command: readonly Uint8Array[], reply: RespWriter) => void,
    session: ClientState,
    { commands, names }: Transaction,
    keys: { readonly watched: readonly WatchedKey[]; readonly set: ReplicaSet | undefined },
  ): LaterReply {
    const onKeys: QueuedCommand[] = [];
    const places: (number | undefined)[] = [];
    let { database } = session;
    for (const [i, args] of commands.entries()) {
      const name = names[i]!;
      if (name === "select") database = selected(args, database);
      const hasKeys = this.commands.hasKeys({ name, args });
      places.push(hasKeys ? onKeys.push({ database, args }) - 1 : undefined);
    }
    let replies: readonly Uint8Array[] | undefined = [];
    try {
      if (keys.set !== undefined) {
        const client = this.#optionsOf(session);
        const after = this.#earlier(session);
        replies = await this.commands.transaction(keys.set, onKeys, keys.watched, client, after);
        session.writtenSet = this.ring.sets.indexOf(keys.set);
      }
    } catch (error) {
      const text = this.commands.textOf(error, "exec");
      return (reply) => reply.error(text);
    }
    if (replies === undefined) return (reply) => reply.nullArray();
    return (reply) => {
      reply.array(commands.length);
      for (const [i, place] of places.entries()) {
        if (place !== undefined) reply.raw(replies[place]!);
        else runHere(commands[i]!, reply);
      }
    };
  }

  /** Runs a read that the kernel began and cannot end: its replica is lost, or what is newer is more than it writes back. */
  async #runAgain({ connection, request, database }: Retry): Promise<Uint8Array> {
    const session = this.#sessionOf(connection);
    const { name, args } = this.#parse(request);
    const client: ClientOptions = {
      ...(session === undefined ? this.#optionsOfNobody() : this.#optionsOf(session)),
      database,
    };
    const reply = this.commands.run({ name, args, client });
    if (reply === undefined) throw new Error(`'${name}' is not run for other nodes`);
    return reply;
  }

  /** Resolves when the commands of a client that the kernel has run have their replies; undefined: they have. */
  #earlier({ kernelConnection }: ClientState): Promise<void> | undefined {
    const { replies } = this.ring;
    return replies.isGated(kernelConnection) ? replies.settled(kernelConnection) : undefined;
  }

  #sessionOf(kernelConnection: number): ClientState | undefined {
    for (const { session } of this.#clients as Iterable<ClientHandle>) {
      if (session.kernelConnection === kernelConnection) return session;
    }
    return undefined;
  }

  #optionsOf(session: SessionOptions): ClientOptions {
    const { database, protocol, noTouch } = session;
    const { read, write } = session.levels ?? this.defaultLevels;
    return { database, protocol, noTouch, readLevel: read, writeLevel: write };
  }

  /** Of a client that has gone meanwhile. */
  #optionsOfNobody(): ClientOptions {
    const { read, write } = this.defaultLevels;
    return { database: 0, protocol: 2, noTouch: false, readLevel: read, writeLevel: write };
  }
}

/** Of EVAL and its kind: behind the script and the number of keys. */
const FIRST_KEY_OF_SCRIPT = 3;

function copied(args: Arguments): Uint8Array[] {
  return Array.from({ length: args.length }, (_, index) => args.bytes(index));
}

/** The database that SELECT selects; the one before where it will fail. */
function selected(args: readonly Uint8Array[], before: number): number {
  const word = args[1]!;
  const text = latin1(word);
  return /^(?:[0-9]|1[0-5])$/.test(text) ? Number(text) : before;
}
