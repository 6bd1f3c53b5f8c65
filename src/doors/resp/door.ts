// The RESP door: takes streams in, one connection each, and holds all of them to their limits.

import type { Logger } from "../../base/logger.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { RequestDriver } from "../../engine/client.ts";
import { KernelDriver } from "../../engine/kernel-driver.ts";
import { hostOf } from "../../link/failure.ts";
import type { RingletNode } from "../../node/node.ts";
import { ClientState } from "../../server/client-state.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import type { ByteStream } from "../../transport/stream.ts";
import { isLoopback, OpenConnections, type Refusal, refuseClient } from "../open-connections.ts";
import { Pace, type PaceLimits } from "../pace.ts";
import { RespConnection } from "./connection.ts";
import type { ConnectionOwner } from "./connection-owner.ts";
import { InputBlocks } from "./input-blocks.ts";
import type { ReplyGate } from "./reply-gate.ts";

/** What a door works with. */
export interface RespDoorParts {
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
  readonly limits: RespDoorLimits;
  /** The stream of a client as its connection sees it: with a server behind the node, without what passes to that. */
  readonly serve: (stream: ByteStream, session: ClientState) => ByteStream;
}

/** The limits of a door; read at every use, so they may change while it is open. */
export interface RespDoorLimits extends PaceLimits {
  /** Clients at most; more are refused with an error. */
  readonly maxClients: number;
  /** The same of one address. */
  readonly clientsPerAddress: number;
  /** Bytes of replies that may wait for one client: beyond them nothing more of it runs. */
  readonly outputLimitBytes: number;
  /** Longest command in bytes, all its arguments together. */
  readonly maxRequestBytes: number;
  /** Bytes of commands in part and replies not taken, of all clients, before reading from the heavy ones stops. */
  readonly inFlightBudgetBytes: number;
  /** A client that is heavy while the budget is exceeded is cut off when it makes no progress for so long. */
  readonly stalledRequestMs: number;
  /** A client that sends nothing for so long is closed; 0: never. */
  readonly idleTimeoutMs: number;
  /** Whether clients from other machines are refused while nothing is asked of clients. */
  readonly protectedMode: boolean;
}

export class RespDoor implements ConnectionOwner<RespConnection> {
  readonly dispatcher: Dispatcher;
  readonly driver: RequestDriver;
  readonly gate: ReplyGate | undefined;
  readonly pace: Pace;
  readonly inputBlocks = new InputBlocks();
  readonly log: Logger;
  readonly #node: RingletNode;
  readonly #limits: RespDoorLimits;
  readonly #serve: RespDoorParts["serve"];
  readonly #open: OpenConnections<RespConnection>;
  /** By the address of the connection in the kernel. */
  readonly #byAddress = new Map<number, RespConnection>();
  /** Clients that are not read from because they have sent more than they may. */
  readonly #slowed = new Set<RespConnection>();
  readonly #late = new RespWriter();
  #nextId = 1;

  constructor(parts: RespDoorParts) {
    this.dispatcher = parts.dispatcher;
    this.log = parts.node.log;
    this.#node = parts.node;
    this.#limits = parts.limits;
    this.#serve = parts.serve;
    const { ring } = parts.node;
    this.gate = ring?.replies;
    const driver = new KernelDriver(parts.node.store, ring);
    this.driver = parts.dispatcher.strict?.inFrontOf(driver) ?? driver;
    ring?.replies.onRelease(this);
    this.#open = new OpenConnections(parts.limits, this.log);
    this.pace = new Pace(parts.limits, parts.node.runtime, this.log);
    parts.node.onTick(() => this.#keepPace());
    parts.node.onTick(() =>
      this.#open.tick(parts.node.store.now, (client) => this.#mayIdle(client)),
    );
  }

  get outputLimitBytes(): number {
    return this.#limits.outputLimitBytes;
  }

  get maxRequestBytes(): number {
    return this.#limits.maxRequestBytes;
  }

  get isOverBudget(): boolean {
    return this.#open.isOverBudget;
  }

  /** Bytes that are held for clients. */
  get heldBytes(): number {
    return this.#open.heldBytes;
  }

  /** Clients that are connected. */
  get connections(): ReadonlySet<RespConnection> {
    return this.#open.all;
  }

  /** Takes a client in, or refuses it with the reason. `isTrusted`: it is the node's own program, of which nothing is asked. */
  accept(stream: ByteStream, isTrusted = false): void {
    const refusal = this.#refusal(stream);
    if (refusal !== undefined) {
      this.#reject(stream, refusal);
      return;
    }
    const kernelConnection = this.#node.store.kernel.connectionOpen() >>> 0;
    if (kernelConnection === 0) {
      const { message } = this.#node.store.outOfMemory();
      const text = `-OOM no memory for another client: ${message}\r\n`;
      refuseClient(stream, { text, why: "full" });
      return;
    }
    const facts = {
      id: this.#nextId++,
      remoteAddress: stream.remoteAddress,
      localAddress: stream.localAddress,
      connectedAt: this.now(),
      probePeer: stream.probePeer,
    };
    const session = new ClientState(
      this.#node.store,
      kernelConnection,
      facts,
      isTrusted || this.dispatcher.access.isOpen,
    );
    const served = this.#serve(stream, session);
    const connection = new RespConnection(this, served, session, !isTrusted);
    this.#open.add(connection);
    this.#byAddress.set(kernelConnection, connection);
    this.dispatcher.clients.add(connection);
    served.start(connection);
    connection.keepPace();
  }

  /** The transport does not let a client in; `stream`: where it can be told why. */
  refuse(stream: ByteStream | undefined, reason: string): void {
    this.#reject(stream, { text: `ERR TLS: ${reason}`, why: "denied" });
  }

  #reject(stream: ByteStream | undefined, { text, why }: Refusal): void {
    this.dispatcher.clients.rejected++;
    if (stream !== undefined) refuseClient(stream, { text: `-${text}\r\n`, why });
  }

  #refusal(stream: ByteStream): Refusal | undefined {
    if (this.#open.isDraining) return { text: "ERR the node is shutting down", why: "stopping" };
    if (this.#open.all.size >= this.#limits.maxClients) {
      return { text: "ERR max number of clients reached", why: "full" };
    }
    if (this.#clientsAt(hostOf(stream.remoteAddress)) >= this.#limits.clientsPerAddress) {
      return { text: "ERR max number of clients of this address reached", why: "full" };
    }
    if (
      this.#limits.protectedMode &&
      this.dispatcher.access.isOpen &&
      !isLoopback(stream.remoteAddress)
    ) {
      return { text: PROTECTED, why: "denied" };
    }
    return undefined;
  }

  /** Clients of an address; 0 where nobody counts them. */
  #clientsAt(host: string): number {
    if (this.#limits.clientsPerAddress === Number.POSITIVE_INFINITY) return 0;
    let count = 0;
    for (const { session } of this.#open.all) {
      if (hostOf(session.facts.remoteAddress) === host) count++;
    }
    return count;
  }

  /** Stops taking clients, and closes each one when what it has sent is answered; resolves when all are gone. */
  drain(): Promise<void> {
    return this.#open.drain();
  }

  /** Closes every connection now, and the door for good. */
  close(): void {
    this.#open.close();
  }

  now(): number {
    return this.#node.runtime.now();
  }

  updateClock(): number {
    return this.#node.updateClock();
  }

  get commandCount(): number {
    return this.dispatcher.statistics.kernelCommands + this.driver.hostCommands;
  }

  noteSlowed(connection: RespConnection): void {
    this.#slowed.add(connection);
  }

  /** Reads on from clients that have waited for long enough. */
  #keepPace(): void {
    this.pace.tick();
    for (const connection of this.#slowed) {
      connection.keepPace();
      if (!connection.isSlowed) this.#slowed.delete(connection);
    }
  }

  readBytes(kernelConnection: number): number {
    return this.#node.store.memory.words[(kernelConnection >>> 2) + 2]!;
  }

  giveUpWait({ session }: RespConnection): boolean {
    return this.dispatcher.clients.giveUp(session.facts.id);
  }

  writeLate(connection: RespConnection, write: (reply: RespWriter) => void): void {
    this.updateClock();
    this.#late.protocol = connection.protocol;
    try {
      write(this.#late);
      connection.send(this.#late.view());
    } finally {
      // Nothing of it may come before what is written for the next client.
      this.#late.clear();
    }
  }

  noteReplies(connection: RespConnection): void {
    this.#open.noteReplies(connection, this.now());
  }

  hold(connection: RespConnection): void {
    this.#open.hold(connection);
  }

  drained(): void {
    this.#open.drained();
  }

  addPending(bytes: number): void {
    this.#open.addPending(bytes, this.now());
  }

  release(kernelConnection: number, bytes: Uint8Array): void {
    this.#byAddress.get(kernelConnection)?.release(bytes);
  }

  released(kernelConnection: number): void {
    this.#byAddress.get(kernelConnection)?.released();
  }

  closed(connection: RespConnection): void {
    this.#byAddress.delete(connection.kernelConnection);
    this.#slowed.delete(connection);
    this.dispatcher.clients.remove(connection);
    this.#node.store.kernel.connectionClose(connection.kernelConnection);
    this.#node.ring?.replies.forget(connection.kernelConnection);
    this.#open.remove(connection);
  }

  #mayIdle({ waiting, isSlowed, isListener, isPushedTo, session }: RespConnection): boolean {
    return (
      waiting ||
      isSlowed ||
      isListener ||
      isPushedTo ||
      this.dispatcher.clients.isWaiting(session.facts.id)
    );
  }
}

const PROTECTED =
  "DENIED this node has no password and answers only clients on its own machine. Set --requirepass or --ticket-keys, or connect from loopback.";
