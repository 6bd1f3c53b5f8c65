// Runs commands from dnode peers. A Dynomite node forwards its client's command, and this node
// handles the command as Dynomite would.
//
// - REQ: The command runs only on this node, because the peer contacts the other replicas itself.
//   Writes are stamped here.
// - REQ_FORWARD: The peer is in another datacenter and sends the command to no other node in this
//   datacenter. Writes are replicated to the other local racks, but not to other datacenters.
//
// Commands that have no replication rule (see passed-on-commands.ts) are forwarded to the backend
// unchanged. The keys that they name and change are stamped immediately. If such a change were only
// detected later, its stamp would be newer than writes that actually followed it.

import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { latin1 } from "../../base/latin1.ts";
import { isSameSet, type Part, partsOf } from "../../cluster/command-keys.ts";
import { StartGate } from "../../cluster/peers/start-gate.ts";
import {
  type Member,
  type ReplicaSet,
  withinDatacenter,
} from "../../cluster/placement/topology.ts";
import { REQUEST_KIND } from "../../cluster/ring-api.ts";
import { concat } from "../../codec/concat.ts";
import { commands } from "../../commands/commands.ts";
import { scriptCommands } from "../../commands/server-only/scripts.ts";
import { errorReply, isError } from "../../engine/encoded-replies.ts";
import { runsScripts, wrongArity } from "../../store/command.ts";
import { keyIndexes } from "../../store/key-indexes.ts";
import type { Effect } from "../../store/replication/effect.ts";
import { isBlind, isRemoval } from "../commands/blind-writes.ts";
import { KeyOrder } from "../commands/key-order.ts";
import type { KeyspaceCommand } from "../commands/local-commands.ts";
import { storageRefused } from "../commands/multi-key/reply-parts.ts";
import type { RequestOptions } from "../commands/requests/execute-request.ts";
import type { Executor } from "../commands/requests/executor.ts";
import type { OwnCopy, ReplicaCommand, Run } from "../commands/requests/own-copy.ts";
import type { RingContext } from "../commands/ring-context.ts";
import type { ServerKeys } from "../server-interfaces.ts";
import { passedOnCommand } from "./passed-on-commands.ts";

/**
 * Request options for commands from dnode peers. These peers support only database 0 and count
 * their own quorums.
 */
const OPTIONS: RequestOptions = {
  database: 0,
  protocol: 2,
  noTouch: false,
  level: "DC_ONE",
  isOfDatacenter: true,
};

/**
 * The node's local copy of the data and, in proxy mode, the function that runs commands without a
 * replication rule on the backend.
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
   * Orders commands per key. Backend connections are not ordered relative to each other, and a
   * write that depends on the current value takes longer than a blind write.
   */
  readonly #order = new KeyOrder();
  readonly #start: StartGate;

  /**
   * `runPart` runs a command whose keys share one replica set, on whichever member should run it.
   */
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
   * Runs a peer's command and returns the RESP2 reply, which is an error reply on failure. The
   * caller must not modify `args` afterwards.
   *
   * Just after startup, a command that the node cannot run yet waits briefly, because the peer
   * sends each command only once and does not retry it.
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
   * Returns true for commands that concern the ring's backends as a whole, such as FLUSHALL and
   * PUBLISH. Only clients may send these commands, not peers.
   */
  #isOfClients({ command, reads }: KeyspaceCommand, args: readonly Uint8Array[]): boolean {
    // Peers may run reads that cover all keys of the backend, such as DBSIZE.
    const isAboutAll = reads && command.ring?.overAll === true;
    if (this.#copy.runUnmodified === undefined || isAboutAll) return false;
    return command.keys.first === 0 && keyIndexes(command, args).length === 0;
  }

  /**
   * Forwards a command to the backend unchanged. Returns undefined if the node has no backend or
   * the command is not of that kind.
   */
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
    // The written keys include the destination key, if the command stores its result.
    const written = found === undefined ? [] : keysOf(found, args);
    const reply = this.#order.run(keys, () => runUnmodified(args, written)).catch(storageRefused);
    const [first] = keys;
    if (!isForwarded || !writes || first === undefined) return reply;
    // Relay the command only after the backend has run it. Earlier forwarded writes are relayed at
    // the same point, so this preserves their order.
    return reply.then((bytes) => {
      this.#passOn(first, args);
      return bytes;
    });
  }

  /**
   * Runs a client's command on the backends of all nodes. Returns the reply of the local backend
   * or, if that backend did not run the command, the reply of another. Unreachable nodes are
   * ignored.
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
   * Relays a peer's command to the other replicas in this datacenter, each of which runs it
   * locally. Does not wait for their replies.
   */
  #passOn(key: Uint8Array, args: readonly Uint8Array[]): void {
    const { port } = this.#context;
    const { local } = port.replicasOf(key);
    const others = local.filter((member) => member !== port.topology.self);
    for (const one of this.#haveRun(others, args)) one.catch(() => {});
  }

  /** Asks each reachable member in `members` to run a command locally. */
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

  /**
   * Runs a command whose keys have different owners on its first key's owners, as Dynomite does.
   */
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
   * Returns an error reply if the node is fenced and the command needs the missing data. This
   * applies to reads and to writes that depend on the current value.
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

/** Maximum number of bytes of a command name that an error message repeats. */
const MAX_NAME_BYTES = 64;

/**
 * Commands that run or store scripts. Dynomite nodes use them to maintain their metadata if
 * read_repairs_enabled is set.
 */
const SCRIPTS: ReadonlySet<string> = new Set(
  [...commands.filter(runsScripts), ...scriptCommands].map(({ name }) => name),
);

/** Returns the reply to a command that does not operate on keys. */
export function withoutKeyspace([first, message]: readonly Uint8Array[]): Uint8Array {
  const word = first?.subarray(0, MAX_NAME_BYTES) ?? new Uint8Array(0);
  const name = latin1(word).replace(/[^\x21-\x7e]/g, "?");
  switch (name.toLowerCase()) {
    case "ping":
      if (message === undefined) return TEXT.encode("+PONG\r\n");
      return concat([TEXT.encode(`$${message.length}\r\n`), message, TEXT.encode("\r\n")]);
    case "quit":
      // The connection belongs to a peer node rather than a client, so it stays open.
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
