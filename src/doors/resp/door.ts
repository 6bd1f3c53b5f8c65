// The RESP door (listener). It creates a connection for each stream, and enforces the limits on
// clients.

import type { Advice } from "../../base/advice.ts";
import { CONNECTION_WORD } from "../../base/layouts/calls.ts";
import type { Logger } from "../../base/logger.ts";
import type { Timer } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { RequestDriver } from "../../engine/client.ts";
import { KernelDriver } from "../../engine/kernel-driver.ts";
import { hostOf } from "../../link/failure.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import { ClientState, type ConnectionInfo } from "../../server/client-state.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import { isHidden, type OwnRole } from "../../server/own-connections.ts";
import { MAX_REPLY_BYTES } from "../../store/reply.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { ClientMemory, MemoryLimits } from "../client-memory.ts";
import {
  type ConnectionLimits,
  isLoopback,
  OpenConnections,
  type Refusal,
  refuseClient,
} from "../open-connections.ts";
import { Pace, type PaceLimits } from "../pace.ts";
import type { WatchedStream } from "../watch/watched-stream.ts";
import { ChunkMeter } from "./chunk-meter.ts";
import { RespConnection } from "./connection.ts";
import type { ConnectionOwner } from "./connection-owner.ts";
import { InputBlocks } from "./input-blocks.ts";
import type { ReplyGate } from "./reply-gate.ts";
import { ReplySizes } from "./reply-sizes.ts";

/** The dependencies of the RESP door. */
export interface RespDoorParts {
  readonly node: RingletNode;
  readonly dispatcher: Dispatcher;
  readonly limits: RespDoorLimits;
  readonly memory: ClientMemory;
  /**
   * Returns the stream that the connection reads. In proxy mode, commands that are relayed to the
   * backend bypass it.
   */
  readonly serve: (stream: ByteStream, session: ClientState) => ByteStream;
}

/** The limits of a door. They are read on every use, so they can change at run time. */
export interface RespDoorLimits extends PaceLimits, MemoryLimits, ConnectionLimits {
  /** Maximum number of clients. Further clients are refused with an error. */
  readonly maxClients: number;
  /** Maximum number of clients from one address. */
  readonly clientsPerAddress: number;
  /** Maximum size of a command including all arguments, in bytes. */
  readonly maxRequestBytes: number;
  /** Whether remote clients are refused while no authentication is configured. */
  readonly protectedMode: boolean;
}

/** The identity of a client that an earlier run of the node has accepted. */
export type KnownClient = Pick<ConnectionInfo, "id" | "connectedAt">;

/**
 * A trusted client is the embedding application, which needs no authentication and has no rate
 * limit. A connection that the node opens itself has a role, and is always trusted.
 */
type Trust = boolean | OwnRole;

export class RespDoor implements ConnectionOwner<RespConnection> {
  readonly dispatcher: Dispatcher;
  driver: RequestDriver;
  gate: ReplyGate | undefined;
  readonly pace: Pace;
  readonly meter: ChunkMeter;
  readonly inputBlocks: InputBlocks;
  readonly replySizes: ReplySizes;
  readonly memory: ClientMemory;
  readonly log: Logger;
  readonly #node: RingletNode;
  readonly #limits: RespDoorLimits;
  readonly #serve: RespDoorParts["serve"];
  /** The connections that limits and draining apply to, which are all but the hidden ones. */
  readonly #open: OpenConnections<RespConnection>;
  /** The connections, by their address in kernel memory. */
  readonly #byAddress = new Map<number, RespConnection>();
  /** Clients that are currently throttled. */
  readonly #slowed = new Set<RespConnection>();
  /** The holds of the application's adapters on the process of a shared node. */
  readonly #holds = new Map<RespConnection, Timer>();
  readonly #late: RespWriter;
  #nextId = 1;
  #embeddedCount = 0;
  #isClosed = false;

  constructor(parts: RespDoorParts) {
    this.dispatcher = parts.dispatcher;
    this.log = parts.node.log;
    this.#node = parts.node;
    this.#limits = parts.limits;
    this.#serve = parts.serve;
    this.memory = parts.memory;
    this.inputBlocks = new InputBlocks(parts.memory, parts.node.runtime.buffers);
    this.#late = new RespWriter(parts.node.runtime.buffers);
    const { ring } = parts.node;
    this.gate = ring?.replies;
    const driver = new KernelDriver(parts.node.store, ring);
    this.driver = driver;
    parts.dispatcher.onStrict((strict) => {
      this.driver = (parts.dispatcher.forwarding ?? strict).inFrontOf(driver);
      if (strict.coversAll) this.gate = undefined;
    });
    ring?.replies.onRelease(this);
    this.#open = new OpenConnections(parts.limits);
    this.replySizes = new ReplySizes(parts.dispatcher, parts.memory);
    this.pace = new Pace(parts.limits, parts.node.runtime, this.log);
    this.meter = new ChunkMeter(parts.dispatcher);
    const { store } = parts.node;
    const mayIdle = (client: RespConnection) => this.#mayIdle(client);
    parts.node.onTick(
      () => {
        this.meter.tick();
        this.#keepPace();
        this.#open.tick(store.now, mayIdle);
        this.replySizes.tick();
      },
      () => (this.#slowed.size === 0 ? this.#open.idleMs(store.now, mayIdle) : 0),
    );
  }

  get maxRequestBytes(): number {
    return this.#limits.maxRequestBytes;
  }

  /** The open connections, except the hidden ones. */
  get connections(): ReadonlySet<RespConnection> {
    return this.#open.all;
  }

  /**
   * Accepts a client, or refuses it with an error reply and returns undefined. `known` clients have
   * passed the checks before, and must be accepted first and in the order of their IDs.
   */
  accept(
    stream: ByteStream,
    trust: Trust = false,
    known?: KnownClient,
    origin?: WatchedStream,
  ): RespConnection | undefined {
    const isTrusted = trust !== false;
    const role = typeof trust === "string" ? trust : undefined;
    const refusal = known === undefined ? this.#refusal(stream, role) : undefined;
    if (refusal !== undefined) {
      this.#reject(stream, refusal);
      return undefined;
    }
    const kernelConnection = this.#node.store.kernel.connectionOpen() >>> 0;
    if (kernelConnection === 0) {
      const { message } = this.#node.store.outOfMemory();
      const text = `-OOM no memory for another client: ${message}\r\n`;
      refuseClient(stream, { text, why: "full" });
      return undefined;
    }
    const { clients } = this.dispatcher;
    if (known !== undefined) this.#nextId = known.id - clients.idBase;
    const facts = {
      id: clients.idBase + this.#nextId++,
      remoteAddress: stream.remoteAddress,
      localAddress: stream.localAddress,
      connectedAt: known?.connectedAt ?? this.now(),
      probePeer: stream.probePeer,
    };
    const { access } = this.dispatcher;
    const session = new ClientState(
      this.#node.store,
      kernelConnection,
      facts,
      isTrusted || access.isOpen,
    );
    session.isTrusted = isTrusted;
    session.isEncrypted = stream.isEncrypted === true;
    session.origin = origin;
    const served = this.#serve(stream, session);
    const connection = new RespConnection(this, served, session, !isTrusted, role);
    connection.watchThrough(origin);
    if (!isHidden(role)) this.#open.add(connection);
    this.memory.add(connection);
    if (role === "embedded") this.#embeddedCount++;
    const hold = role === undefined ? this.#node.runtime.holdProcess?.() : undefined;
    if (hold !== undefined) this.#holds.set(connection, hold);
    this.#node.wake();
    this.#byAddress.set(kernelConnection, connection);
    clients.add(connection);
    served.start(connection);
    connection.keepPace();
    return connection;
  }

  /**
   * Refuses a client that the transport rejected. `stream`, if given, can carry the error reply.
   */
  refuse(stream: ByteStream | undefined, reason: string): void {
    this.#reject(stream, { text: `ERR TLS: ${reason}`, why: "denied" });
  }

  #reject(stream: ByteStream | undefined, { text, why }: Refusal): void {
    this.dispatcher.clients.rejected++;
    if (stream !== undefined) refuseClient(stream, { text: `-${text}\r\n`, why });
  }

  #refusal(stream: ByteStream, role: OwnRole | undefined): Refusal | undefined {
    if (isHidden(role) ? this.#isClosed : this.#open.isDraining) {
      return { text: "ERR the node is shutting down", why: "stopping" };
    }
    if (role !== undefined) return undefined;
    if (this.#open.all.size - this.#embeddedCount >= this.#limits.maxClients) {
      this.dispatcher.clientLimit.noteRefusal(this.#limits.maxClients);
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
      return { text: protectedText(this.dispatcher.runtime.advice), why: "denied" };
    }
    return undefined;
  }

  /** Counts the clients from a host. Returns 0 if there is no limit per address. */
  #clientsAt(host: string): number {
    if (this.#limits.clientsPerAddress === Number.POSITIVE_INFINITY) return 0;
    let count = 0;
    for (const { session, role } of this.#open.all) {
      if (role === undefined && hostOf(session.facts.remoteAddress) === host) count++;
    }
    return count;
  }

  /**
   * Stops accepting clients, and closes each connection once its commands are answered. Resolves
   * when all are closed.
   */
  drain(): Promise<void> {
    return this.#open.drain();
  }

  halt(): void {
    this.#open.halt();
  }

  /** Closes every connection immediately, and closes the door permanently. */
  close(): void {
    this.#isClosed = true;
    this.#open.close();
    for (const connection of [...this.#byAddress.values()]) {
      if (isHidden(connection.role)) connection.kill(false);
    }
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

  untilServed(isHidden: boolean): Promise<void> | undefined {
    const { state, runtime, isInTransaction } = this.dispatcher;
    if (isInTransaction) return undefined;
    if (!isHidden) return state.untilSwitched();
    if (state.busyText === undefined) return undefined;
    return sleep(runtime, BUSY_CHECK_MS);
  }

  withoutReplyLimit<T>(run: () => T): T {
    const { store } = this.#node;
    const limitBytes = store.replyLimitBytes;
    store.replyLimitBytes = Math.max(limitBytes, MAX_REPLY_BYTES);
    try {
      return run();
    } finally {
      store.replyLimitBytes = limitBytes;
    }
  }

  noteThrottled(connection: RespConnection): void {
    this.#slowed.add(connection);
    this.#node.wake();
  }

  /** Resumes reading from throttled clients that have waited long enough. */
  #keepPace(): void {
    this.pace.tick();
    for (const connection of this.#slowed) {
      connection.keepPace();
      if (!connection.isThrottled) this.#slowed.delete(connection);
    }
  }

  readBytes(kernelConnection: number): number {
    return this.#node.store.memory.words[(kernelConnection >>> 2) + CONNECTION_WORD.parsedBytes]!;
  }

  giveUpWait({ session }: RespConnection): boolean {
    return this.dispatcher.clients.giveUp(session.facts.id);
  }

  releaseWait({ session }: RespConnection): boolean {
    return this.dispatcher.clients.release(session.facts.id, "timeout");
  }

  writeLate(connection: RespConnection, write: (reply: RespWriter) => void): void {
    this.updateClock();
    this.#late.protocol = connection.protocol;
    try {
      write(this.#late);
      connection.send(this.#late.view());
    } finally {
      // The writer is shared, so none of these bytes may leak into the next client's reply.
      this.#late.clear();
    }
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
    this.#holds.get(connection)?.cancel();
    this.#holds.delete(connection);
    this.dispatcher.clients.remove(connection);
    this.#node.store.kernel.connectionClose(connection.kernelConnection);
    this.#node.ring?.replies.forget(connection.kernelConnection);
    if (connection.role === "embedded") this.#embeddedCount--;
    this.#open.remove(connection);
  }

  #mayIdle({ waiting, isThrottled, isSubscribed, isPushedTo, session }: RespConnection): boolean {
    return (
      waiting ||
      isThrottled ||
      isSubscribed ||
      isPushedTo ||
      this.dispatcher.clients.isWaiting(session.facts.id)
    );
  }
}

const BUSY_CHECK_MS = 10;

const protectedText = (advice: Advice | undefined): string =>
  advice?.setPassword
    ? `DENIED this node has no password. ${advice.setPassword}`
    : "DENIED this node has no password and answers only clients on its own machine. Set --requirepass or --ticket-keys, or connect from loopback.";
