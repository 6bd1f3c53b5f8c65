/**
 * Tracks all incoming dnode connections. Dynomite nodes keep idle connections open and do not
 * identify themselves.
 */
import type { ByteStream, StreamHandler } from "../../transport/stream.ts";
import type { AnswerMany } from "./bulk.ts";
import type { DnodeCounters } from "./counters.ts";
import type { DnodeCodec, PayloadKind } from "./frame-reader.ts";
import type { DnodeInboundOptions } from "./inbound.ts";
import { DNODE_LIMITS, type DnodeLimits } from "./limits.ts";
import { ServedConnection, type ServeRequest } from "./served-connection.ts";

export interface ServedConnectionsOptions
  extends Pick<DnodeInboundOptions, "unwrapKey" | "mustEncrypt" | "passesOpenings"> {
  readonly codec: DnodeCodec;
  readonly serve: ServeRequest;
  /** The protocol of requests. Defaults to "redis". */
  readonly payload?: PayloadKind;
  /**
   * Handles the payload of a gossip frame of the given type, and returns false if it is invalid. If
   * omitted, gossip is ignored.
   */
  gossip?(text: Uint8Array, type: number): boolean;
  readonly answerMany?: AnswerMany | undefined;
  readonly limits?: Partial<DnodeLimits>;
  /** See ServedConnectionOptions. */
  readonly maxWaitingBytes: () => number;
  /** Returns the maximum number of open connections. 0 disables serving dnode peers. */
  readonly maxConnections: () => number;
}

export class ServedConnections {
  readonly #options: ServedConnectionsOptions;
  readonly #counters: DnodeCounters;
  readonly #open = new Set<ServedConnection>();

  constructor(options: ServedConnectionsOptions, counters: DnodeCounters) {
    this.#options = options;
    this.#counters = counters;
  }

  /** True if incoming dnode connections are served. */
  get isServing(): boolean {
    return this.#options.maxConnections() > 0;
  }

  /**
   * Takes over a stream that is already reading. Returns undefined if the connection limit is
   * reached and no silent connection can be evicted.
   */
  take(stream: ByteStream, closed: (code: string | undefined) => void): StreamHandler | undefined {
    if (!this.#freeSlot()) return undefined;
    const { codec, unwrapKey, mustEncrypt, passesOpenings, answerMany } = this.#options;
    const connection = new ServedConnection({
      stream,
      codec,
      unwrapKey,
      mustEncrypt,
      passesOpenings,
      answerMany,
      payload: this.#options.payload ?? "redis",
      limits: { ...DNODE_LIMITS, ...this.#options.limits },
      counters: this.#counters,
      serve: this.#options.serve,
      gossip: (text, type) => {
        if (this.#options.gossip?.(text, type) === false) this.#counters.gossipRefused++;
      },
      maxWaitingBytes: this.#options.maxWaitingBytes(),
      closed: (one, code) => {
        this.#open.delete(one);
        this.#counters.open = this.#open.size;
        closed(code);
      },
    });
    this.#open.add(connection);
    this.#counters.open = this.#open.size;
    return connection;
  }

  close(): void {
    for (const connection of [...this.#open]) connection.destroy();
  }

  /**
   * Returns true if another connection can be accepted. At the limit, evicts the oldest connection
   * that has never sent data, because its peer may be long gone.
   */
  #freeSlot(): boolean {
    if (this.#open.size < this.#options.maxConnections()) return true;
    for (const connection of this.#open) {
      if (connection.hasSpoken) continue;
      connection.destroy();
      return true;
    }
    return false;
  }
}
