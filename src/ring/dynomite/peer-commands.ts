// Commands of version 1 peers: a Dynomite node sends what its client has sent, and this node does
// what Dynomite would do with it.
//
// REQ: this node alone runs it, since the peer asks the other replicas itself. What it writes gets
// its stamp here. REQ_FORWARD: the peer is in another datacenter, and sends it to no other node of
// this one: what it writes goes on to the other racks, and to no other datacenter.
//
// Commands with no rule here (passed-on-commands.ts) go to a server behind this node as they came.
// What they change of the keys that they name gets its stamp at once: found later, it would be
// newer than what has been written since.

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { latin1 } from "../../base/latin1.ts";
import { concat } from "../../codec/concat.ts";
import { runsScripts, wrongArity } from "../../store/commands/command.ts";
import { commands } from "../../store/commands/commands.ts";
import { scriptCommands } from "../../store/commands/server-only/scripts.ts";
import type { Effect } from "../../store/replication/effect.ts";
import { isBlind, isRemoval } from "../commands/blind-writes.ts";
import { isSameSet, keyIndexes, type Part, partsOf } from "../commands/command-keys.ts";
import type { RequestOptions } from "../commands/execute-request.ts";
import type { Executor } from "../commands/executor.ts";
import { KeyOrder } from "../commands/key-order.ts";
import type { KeyspaceCommand } from "../commands/local-commands.ts";
import type { OwnCopy, ReplicaCommand, Run } from "../commands/own-copy.ts";
import { errorReply, isError, storageRefused } from "../commands/reply-parts.ts";
import type { RingContext } from "../commands/ring-context.ts";
import { StartGate } from "../peers/start-gate.ts";
import { type Member, type ReplicaSet, withinDatacenter } from "../placement/topology.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import type { ServerKeys } from "../server-interfaces.ts";
import { passedOnCommand } from "./passed-on-commands.ts";

/**
 * What commands of version 1 peers work with: they know one database, and count their quorums
 * themselves.
 */
const OPTIONS: RequestOptions = {
  database: 0,
  protocol: 2,
  noTouch: false,
  level: "DC_ONE",
  isOfDatacenter: true,
};

/**
 * The copy of the keys that this node keeps, and how a server behind it, if there is one, runs what
 * has no rule here.
 */
export interface PeerCopy {
  readonly own: OwnCopy;
  readonly runUnmodified: ServerKeys["runUnmodified"] | undefined;
}

export class PeerCommands {
  readonly #context: RingContext;
  readonly #executor: Executor;
  readonly #copy: PeerCopy;
  readonly #runPart: (command: ReplicaCommand) => Promise<Uint8Array>;
  /**
   * A server's connections have no order among each other, and a write that looks at what is there
   * takes longer than one that does not.
   */
  readonly #order = new KeyOrder();
  readonly #start: StartGate;

  /** `runPart` runs a command for keys of one replica set, wherever that is to be. */
  constructor(
    context: RingContext,
    executor: Executor,
    copy: PeerCopy,
    runPart: (command: ReplicaCommand) => Promise<Uint8Array>,
  ) {
    this.#context = context;
    this.#executor = executor;
    this.#copy = copy;
    this.#runPart = runPart;
    const { port, runtime, requestTimeoutMs } = context;
    this.#start = new StartGate({
      runtime,
      isReady: () => !port.isFenced && port.refusal === undefined,
      waitMs: requestTimeoutMs,
    });
    port.onRequest(REQUEST_KIND.peerCommand, ({ body }) => {
      const reader = new FieldReader(body.slice());
      const args = reader.list();
      reader.end();
      return this.run(args, false);
    });
  }

  /**
   * The reply in RESP 2, an error where it failed. `args` must not change later. Right after the
   * start, what this node cannot do yet waits a little: the peer sends it once, and would not have
   * it run later.
   */
  run(args: readonly Uint8Array[], isForwarded: boolean): Uint8Array | Promise<Uint8Array> {
    const { commands } = this.#context;
    const isOnKeys =
      commands.find(args) !== undefined || passedOnCommand(commands, args) !== undefined;
    const ready = isOnKeys ? this.#start.wait() : undefined;
    if (ready === undefined) return this.#run(args, isForwarded);
    return ready.then(() => this.#run(args, isForwarded));
  }

  #run(args: readonly Uint8Array[], isForwarded: boolean): Uint8Array | Promise<Uint8Array> {
    const asItCame = this.#runUnmodified(args, isForwarded);
    if (asItCame !== undefined) return asItCame;
    const found = this.#context.commands.find(args);
    const isScript = found !== undefined && SCRIPTS.has(found.name);
    if (found === undefined || isScript || this.#isOfClients(found, args)) {
      return withoutKeyspace(args);
    }
    const { arity } = found.command;
    if (arity < 0 ? args.length < -arity : args.length !== arity) {
      return errorReply(wrongArity(found.name).message);
    }
    if (isForwarded) {
      const parts = partsOf(found.command, args, (key) => this.#context.port.replicasOf(key));
      if (parts.length > 0) return this.#runForwarded(found, args, parts);
    }
    const refusal = this.#refusal(found, args);
    if (refusal !== undefined) return refusal;
    const ran = this.#runHere(found, args);
    if (!(ran instanceof Promise)) return ran.result;
    return ran.then(({ result }) => result).catch(storageRefused);
  }

  /**
   * Whether a command is about the servers of the ring (FLUSHALL, PUBLISH …), which peers ask
   * nothing of.
   */
  #isOfClients({ command, reads }: KeyspaceCommand, args: readonly Uint8Array[]): boolean {
    // Peers may ask about all keys of the server (DBSIZE).
    const isAboutAll = reads && command.ring?.overAll === true;
    if (this.#copy.runUnmodified === undefined || isAboutAll) return false;
    return command.keys.first === 0 && keyIndexes(command, args).length === 0;
  }

  /** Undefined: no server behind this node takes such a command. */
  #runUnmodified(
    args: readonly Uint8Array[],
    isForwarded: boolean,
  ): Promise<Uint8Array> | Uint8Array | undefined {
    const { runUnmodified } = this.#copy;
    if (runUnmodified === undefined) return undefined;
    const command = passedOnCommand(this.#context.commands, args);
    if (command === undefined) return undefined;
    const { keys, writes } = command;
    if (this.#context.port.isFenced && keys.length > 0) return COPIES_FIRST;
    const found = writes ? this.#context.commands.find(args) : undefined;
    // Where it stores its result, too.
    const written = found === undefined ? [] : keysOf(found, args);
    const reply = this.#order.run(keys, () => runUnmodified(args, written)).catch(storageRefused);
    const [first] = keys;
    if (!isForwarded || !writes || first === undefined) return reply;
    // Behind what was forwarded before, which goes on when the server has done it.
    return reply.then((bytes) => {
      this.#passOn(first, args);
      return bytes;
    });
  }

  /**
   * Has the servers behind all nodes run a command of a client: the reply of the one here, or where
   * that does not run it, of another one. Others may be gone.
   */
  async runEverywhere(args: readonly Uint8Array[]): Promise<Uint8Array> {
    const { port } = this.#context;
    const { members, self } = port.topology;
    const others = members.filter((member) => member !== self);
    const own = this.#copy.runUnmodified!(args, []).then(
      (reply) => ({ reply, wasRun: true }),
      (error: unknown) => ({ reply: storageRefused(error), wasRun: false }),
    );
    const told = await Promise.allSettled(this.#haveRun(others, args));
    const { reply, wasRun } = await own;
    if (wasRun) return reply;
    const replies = told.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
    return replies.find((one) => !isError(one)) ?? reply;
  }

  /**
   * Has the other replicas of this datacenter run a command of a peer, each by itself; nobody waits
   * for that.
   */
  #passOn(key: Uint8Array, args: readonly Uint8Array[]): void {
    const { port } = this.#context;
    const { local } = port.replicasOf(key);
    const others = local.filter((member) => member !== port.topology.self);
    for (const one of this.#haveRun(others, args)) one.catch(() => {});
  }

  /** Has each of other members that can be reached run a command by itself. */
  #haveRun(members: readonly Member[], args: readonly Uint8Array[]): Promise<Uint8Array>[] {
    const { port, runtime, requestTimeoutMs } = this.#context;
    const timeoutMs = requestTimeoutMs();
    const deadline = runtime.monotonic() + timeoutMs;
    const body = new FieldWriter().list(args).done();
    return members.flatMap((member) => {
      if (port.dnode(member) !== undefined) {
        return [port.sendDnode(member, args, false, deadline)];
      }
      if (!port.isUp(member)) return [];
      return [port.request(member, REQUEST_KIND.peerCommand, body, timeoutMs)];
    });
  }

  async #runForwarded(
    found: KeyspaceCommand,
    args: readonly Uint8Array[],
    parts: readonly Part[],
  ): Promise<Uint8Array> {
    const { port, runtime, requestTimeoutMs } = this.#context;
    if (port.refusal !== undefined) return errorReply(port.refusal);
    const [only] = parts;
    if (only === undefined || parts.length > 1) return this.#runWhole(found, args, parts);
    const set = withinDatacenter(only.set);
    const deadline = runtime.monotonic() + requestTimeoutMs();
    const command = { found, options: OPTIONS, deadline, ...only, set };
    return this.#order.run(only.keys, () => this.#runPart(command));
  }

  /** A command whose keys have several owners runs where its first key is, as in Dynomite. */
  async #runWhole(
    found: KeyspaceCommand,
    args: readonly Uint8Array[],
    parts: readonly Part[],
  ): Promise<Uint8Array> {
    const refusal = this.#refusal(found, args);
    if (refusal !== undefined) return refusal;
    const { runtime, requestTimeoutMs } = this.#context;
    const { result, effects } = await this.#runHere(found, args);
    const deadline = runtime.monotonic() + requestTimeoutMs();
    if (found.writes) this.#executor.dnode.give(parts[0]!.set, args, deadline);
    for (const { set, effects: ofSet } of this.#bySet(effects)) {
      await this.#executor.settle(ofSet, { set, level: "DC_ONE", deadline });
    }
    return result;
  }

  #bySet(effects: readonly Effect[]): { readonly set: ReplicaSet; readonly effects: Effect[] }[] {
    const groups: { readonly set: ReplicaSet; readonly effects: Effect[] }[] = [];
    for (const effect of effects) {
      const set = withinDatacenter(this.#context.port.replicasOf(effect.key));
      const group = groups.find((one) => isSameSet(one.set, set));
      if (group === undefined) groups.push({ set, effects: [effect] });
      else group.effects.push(effect);
    }
    return groups;
  }

  /**
   * What a node that lacks its data must not do: answer reads, and write what depends on what
   * should be there.
   */
  #refusal(found: KeyspaceCommand, args: readonly Uint8Array[]): Uint8Array | undefined {
    if (!this.#context.port.isFenced) return undefined;
    if (found.writes && (isBlind(found, args) || isRemoval(found))) return undefined;
    return COPIES_FIRST;
  }

  #runHere(
    found: KeyspaceCommand,
    args: readonly Uint8Array[],
  ): Run<Uint8Array> | Promise<Run<Uint8Array>> {
    const { port, runtime, requestTimeoutMs, embedded } = this.#context;
    const { own } = this.#copy;
    const keys = keysOf(found, args);
    const [first = args[0]!] = keys;
    const set = port.replicasOf(first);
    const deadline = runtime.monotonic() + requestTimeoutMs();
    const command = { found, args, keys, set, options: OPTIONS, deadline };
    if (own === embedded) return embedded.write(command);
    return this.#order.run(keys, async () =>
      found.writes ? own.write(command) : { result: await own.read(command), effects: [] },
    );
  }
}

const keysOf = ({ command }: KeyspaceCommand, args: readonly Uint8Array[]): Uint8Array[] =>
  keyIndexes(command, args).map((index) => args[index]!);

const COPIES_FIRST = errorReply(
  "ERR Dynomite: Dynomite's current state does not allow this request (the node copies its data from the other replicas first)",
);

/** Characters of a command's name that an error repeats. */
const MAX_NAME_BYTES = 64;

/**
 * What runs or keeps scripts: Dynomite nodes keep their metadata with these if read_repairs_enabled
 * is set.
 */
const SCRIPTS: ReadonlySet<string> = new Set(
  [...commands.filter(runsScripts), ...scriptCommands].map(({ name }) => name),
);

/** The reply to a command that is none on keys. */
export function withoutKeyspace([first, message]: readonly Uint8Array[]): Uint8Array {
  const word = first?.subarray(0, MAX_NAME_BYTES) ?? new Uint8Array(0);
  const name = latin1(word).replace(/[^\x21-\x7e]/g, "?");
  switch (name.toLowerCase()) {
    case "ping":
      if (message === undefined) return TEXT.encode("+PONG\r\n");
      return concat([TEXT.encode(`$${message.length}\r\n`), message, TEXT.encode("\r\n")]);
    case "quit":
      // The connection is that of a node, and stays.
      return TEXT.encode("+OK\r\n");
  }
  if (SCRIPTS.has(name.toLowerCase())) {
    return errorReply(
      `ERR Dynomite: '${name}' was not run: this node keeps the data itself and has no scripts; set read_repairs_enabled: false on all nodes`,
    );
  }
  return errorReply(`ERR unknown command '${name}'`);
}

const TEXT = new TextEncoder();
