/** The connections of an edge node: all to the same member, as long as that can be reached, and looked after together. */
import type { RingletError } from "../base/errors.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import type { FreshConnection, NodeConnection } from "../client/pipelined-client.ts";
import type { ClientCodec } from "../codec/client-codec.ts";
import type { ByteStream } from "../transport/stream.ts";
import { ResumedConnection } from "./resumed-connection.ts";

export interface EdgeConnectionsParts {
  readonly runtime: Pick<Runtime, "now" | "monotonic" | "randomBytes" | "after" | "every">;
  readonly codec: ClientCodec;
  /** Where members are; one at least. */
  readonly addresses: readonly string[];
  readonly dial: (address: string) => Promise<ByteStream>;
  /** Calls `woken` when the program may have slept, or the network may be back; returns what ends that. */
  readonly onWake: (woken: () => void) => () => void;
}

/** Who hears of the connection that is opened first. */
export interface MainConnectionHandler {
  online(connection: NodeConnection): void;
  offline(reason: RingletError): void;
}

/** How often it is looked whether the program has slept, in ms. */
export const LOOK_MS = 2000;
/** A look that is so late may come after a sleep, in ms. */
const LATE_MS = 2000;
/** Between two pings, in ms: proxies close what is silent for a minute. */
const PING_MS = 25_000;

export class EdgeConnections {
  readonly #parts: EdgeConnectionsParts;
  #handler: MainConnectionHandler | undefined;
  readonly #open = new Set<ResumedConnection>();
  readonly #timer: Timer;
  readonly #endWaking: () => void;
  #main: ResumedConnection | undefined;
  /** The address that is tried next, and tried again as long as it answers. */
  #next = 0;
  #lookedAt: number;
  #pingedAt: number;

  constructor(parts: EdgeConnectionsParts) {
    this.#parts = parts;
    this.#lookedAt = parts.runtime.now();
    this.#pingedAt = this.#lookedAt;
    this.#timer = parts.runtime.every(LOOK_MS, () => this.#look());
    this.#endWaking = parts.onWake(() => this.#probe());
  }

  onMain(handler: MainConnectionHandler): void {
    this.#handler = handler;
  }

  /** The member's address. */
  get address(): string {
    return this.#parts.addresses[this.#next]!;
  }

  open(introduce: (opened: FreshConnection) => void): NodeConnection {
    const { runtime, codec } = this.#parts;
    const connection: ResumedConnection = new ResumedConnection({
      runtime,
      codec,
      introduce,
      dial: () => this.#dial(),
      changed: (reason) => this.#changed(connection, reason),
    });
    for (const other of this.#open) if (other.isClosed) this.#open.delete(other);
    this.#open.add(connection);
    this.#main ??= connection;
    return connection;
  }

  close(): void {
    this.#timer.cancel();
    this.#endWaking();
  }

  /** Where a member cannot be reached, all connections go to the next one. */
  async #dial(): Promise<ByteStream> {
    const { addresses, dial } = this.#parts;
    const { address } = this;
    try {
      return await dial(address);
    } catch (error) {
      if (address === this.address) this.#next = (this.#next + 1) % addresses.length;
      throw error;
    }
  }

  #changed(connection: ResumedConnection, reason: RingletError | undefined): void {
    if (connection !== this.#main) return;
    if (reason === undefined) this.#handler?.online(connection);
    else this.#handler?.offline(reason);
  }

  #look(): void {
    const now = this.#parts.runtime.now();
    const hasSlept = now - this.#lookedAt > LOOK_MS + LATE_MS;
    this.#lookedAt = now;
    if (hasSlept || now - this.#pingedAt >= PING_MS) this.#probe();
  }

  #probe(): void {
    this.#pingedAt = this.#parts.runtime.now();
    for (const connection of this.#open) connection.probe();
  }
}
