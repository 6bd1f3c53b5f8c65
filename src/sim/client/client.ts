/**
 * A simulated client. It sends real requests over a simulated stream to a node's RESP listener and
 * records every operation in the history. After a timeout or a lost connection, it reconnects to
 * the same node or to another node.
 */
import type { Timer } from "../../base/runtime.ts";
import type { ConsistencyLevel } from "../../cluster/quorum/levels.ts";
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { PeerAddress, Transport } from "../../transport/transport.ts";
import type { History, OpenOperation } from "../history.ts";
import type { SimProcess } from "../process.ts";
import type { Random } from "../random.ts";
import { isError, type Reply, ReplyReader } from "./replies.ts";
import { encodeCommands } from "./requests.ts";

/** A node that clients can connect to. */
export interface ClientTarget {
  readonly name: string;
  readonly datacenter: string;
  readonly address: PeerAddress;
}

/** The behaviour of a client. Times are in ms. */
export interface ClientBehaviour {
  /** The nodes that the client chooses from. */
  readonly targets: readonly ClientTarget[];
  /** The consistency levels set on each connection. Undefined for a standalone node. */
  readonly levels?: { readonly read: ConsistencyLevel; readonly write: ConsistencyLevel };
  /** Mean time between two pipelines. */
  readonly thinkMs: number;
  /** Maximum number of commands in a pipeline. */
  readonly pipeline: number;
  /** Maximum number of pipelines in flight. */
  readonly unanswered: number;
  /** The client closes a connection after waiting this long without a reply. */
  readonly waitLimitMs: number;
  /**
   * Probability that the client reconnects, possibly to another node, instead of sending its next
   * pipeline.
   */
  readonly roamChance: number;
}

export interface ClientParts {
  readonly name: string;
  /** The client's host in the simulated network. */
  readonly host: string;
  readonly process: SimProcess;
  readonly transport: Transport;
  readonly random: Random;
  readonly history: History;
  readonly behaviour: ClientBehaviour;
  /** Generates the next command, or several that belong in one pipeline. `id` is unique to the call. */
  readonly nextCommands: (random: Random, id: string) => readonly (readonly string[])[];
}

const DIAL_TIMEOUT_MS = 500;
const RECONNECT_MS = 50;

export class SimClient {
  readonly #parts: ClientParts;
  #session: ClientSession | undefined;
  #running = true;
  #connections = 0;
  #commands = 0;

  constructor(parts: ClientParts) {
    this.#parts = parts;
    this.#connect();
  }

  get name(): string {
    return this.#parts.name;
  }

  get host(): string {
    return this.#parts.host;
  }

  /** The operations that are waiting for a reply. */
  get pending(): readonly OpenOperation[] {
    return this.#session?.pending ?? [];
  }

  /** The node that the client is connected to, or undefined while it is disconnected. */
  get target(): ClientTarget | undefined {
    return this.#session?.target;
  }

  /**
   * Marks the current connection as broken without the client noticing. A later timeout is then
   * recorded as a lost connection.
   */
  noteBroken(): void {
    if (this.#session !== undefined) this.#session.isBroken = true;
  }

  /** Stops sending. Requests already sent can still be answered. */
  stop(): void {
    this.#running = false;
  }

  #connect(): void {
    if (!this.#running) return;
    const { random, transport, behaviour, process } = this.#parts;
    const target = random.pick(behaviour.targets);
    transport.dial(target.address, DIAL_TIMEOUT_MS).then(
      (stream) => this.#open(stream, target),
      () => {
        process.after(random.exponential(RECONNECT_MS), () => this.#connect());
      },
    );
  }

  #open(stream: ByteStream, target: ClientTarget): void {
    const { process, random, behaviour, history, name } = this.#parts;
    const { read = "DC_ONE", write = "DC_ONE" } = behaviour.levels ?? {};
    const connection = ++this.#connections;
    const { name: node, datacenter } = target;
    const facts = { client: name, connection, node, datacenter, read, write };
    const session = new ClientSession({
      process,
      stream,
      target,
      waitLimitMs: behaviour.waitLimitMs,
      begin: (command) => history.begin(facts, command),
      closed: () => {
        if (this.#session !== session) return;
        this.#session = undefined;
        process.after(random.exponential(RECONNECT_MS), () => this.#connect());
      },
    });
    this.#session = session;
    if (behaviour.levels !== undefined) {
      session.setUp([
        ["RINGLET", "CONSISTENCY", "READ", read],
        ["RINGLET", "CONSISTENCY", "WRITE", write],
      ]);
    }
    this.#think(session);
  }

  #think(session: ClientSession): void {
    const { process, random, behaviour } = this.#parts;
    process.after(random.exponential(behaviour.thinkMs), () => {
      if (!this.#running || this.#session !== session) return;
      if (random.chance(behaviour.roamChance)) {
        session.leave();
        return;
      }
      if (session.pipelines < behaviour.unanswered) this.#send(session);
      this.#think(session);
    });
  }

  #send(session: ClientSession): void {
    const { random, behaviour, nextCommands, name } = this.#parts;
    const count = 1 + random.below(behaviour.pipeline);
    const commands = Array.from({ length: count }, () =>
      nextCommands(random, `${name}.${this.#commands++}`),
    );
    session.send(commands.flat());
  }
}

interface SessionParts {
  readonly process: SimProcess;
  readonly stream: ByteStream;
  readonly target: ClientTarget;
  readonly waitLimitMs: number;
  readonly begin: (command: readonly string[]) => OpenOperation;
  readonly closed: () => void;
}

/** One connection of a client. */
class ClientSession implements StreamHandler {
  readonly target: ClientTarget;
  /** The operations that are waiting for a reply, in the order sent. */
  readonly pending: OpenOperation[] = [];
  /**
   * Number of unanswered commands in each pipeline. `#setUp` counts the unanswered setup commands,
   * which come first.
   */
  readonly #pipelines: number[] = [];
  #setUp = 0;
  isBroken = false;
  readonly #parts: SessionParts;
  readonly #replies = new ReplyReader();
  #replyTimer: Timer | undefined;
  #leaving = false;
  #over = false;

  constructor(parts: SessionParts) {
    this.#parts = parts;
    this.target = parts.target;
    parts.stream.start(this);
  }

  get pipelines(): number {
    return this.#pipelines.length;
  }

  /** Sends setup commands, which are not recorded in the history. Must be called before send(). */
  setUp(commands: readonly (readonly string[])[]): void {
    this.#setUp += commands.length;
    this.#write(commands);
  }

  send(commands: readonly (readonly string[])[]): void {
    for (const command of commands) this.pending.push(this.#parts.begin(command));
    this.#pipelines.push(commands.length);
    this.#write(commands);
    if (this.#replyTimer === undefined) this.#wait();
  }

  /** Closes the connection once all requests have been answered. */
  leave(): void {
    this.#leaving = true;
    if (this.pending.length === 0) this.#end("lost");
  }

  received(bytes: Uint8Array): void {
    this.#replies.push(bytes);
    for (;;) {
      const reply = this.#replies.next();
      if (reply === undefined) break;
      this.#take(reply);
      if (this.#over) return;
    }
    this.#replyTimer?.cancel();
    this.#replyTimer = undefined;
    if (this.pending.length !== 0) this.#wait();
    else if (this.#leaving) this.#end("lost");
  }

  ended(): void {
    this.#end("lost");
  }

  drained(): void {}

  closed(): void {
    this.#end("lost");
  }

  #take(reply: Reply): void {
    if (this.#setUp !== 0) {
      if (isError(reply)) throw new Error(`the node refused the set-up: ${reply.error}`);
      this.#setUp--;
      return;
    }
    const operation = this.pending.shift();
    if (operation === undefined)
      throw new Error(`a reply without a request: ${JSON.stringify(reply)}`);
    operation.answer(reply);
    if (--this.#pipelines[0]! === 0) this.#pipelines.shift();
  }

  #wait(): void {
    const { process, waitLimitMs } = this.#parts;
    this.#replyTimer = process.after(waitLimitMs, () => this.#end("waited"));
  }

  #end(why: "lost" | "waited"): void {
    if (this.#over) return;
    this.#over = true;
    this.#replyTimer?.cancel();
    for (const operation of this.pending.splice(0)) operation.giveUp(this.isBroken ? "lost" : why);
    this.#parts.stream.destroy();
    this.#parts.closed();
  }

  #write(commands: readonly (readonly string[])[]): void {
    this.#parts.stream.write(encodeCommands(commands));
  }
}
