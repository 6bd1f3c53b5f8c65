/**
 * Sends gossip to Dynomite nodes. Dynomite processes a gossip frame as soon as the header arrives,
 * and crashes if the rest has not arrived with it. Each frame is therefore sent on a new
 * connection, in a single write that fits in one TCP segment and in one Dynomite buffer.
 */
import { DNODE_TYPE, type DnodeFace } from "../../codec/dnode.ts";
import type { ByteStream } from "../../transport/stream.ts";
import type { PeerAddress, Transport } from "../../transport/transport.ts";
import type { DnodeCounters } from "./counters.ts";

/** The data field of a gossip frame. */
const GOSSIP_DATA = new TextEncoder().encode("a");
/**
 * Maximum length of gossip text, in bytes. With the frame and TCP headers, it fits in a 1,280-byte
 * packet, which every network path supports.
 */
const MAX_SEGMENT_BYTES = 1100;
/** Space reserved for the frame header, in bytes. */
const HEADER_BYTES = 100;
/** Bytes of each buffer that Dynomite reserves for its own use. */
const BUFFER_OVERHEAD_BYTES = 64;

/** Returns the maximum length of gossip text for nodes whose buffer size is `mbufBytes`. */
export function maxGossipBytes(mbufBytes: number): number {
  return Math.min(MAX_SEGMENT_BYTES, mbufBytes - BUFFER_OVERHEAD_BYTES - HEADER_BYTES);
}

/**
 * Wraps gossip text in a frame. Gossip is never encrypted, because Dynomite cannot read encrypted
 * gossip.
 */
export function gossipFrame(
  codec: Pick<DnodeFace, "writeDnode">,
  text: Uint8Array,
  id: bigint,
  sameDc: boolean,
): Uint8Array {
  const type = DNODE_TYPE.gossipSyn;
  return codec.writeDnode({ id, type, flags: 0, sameDc, data: GOSSIP_DATA, payload: text });
}

export interface GossipSenderOptions {
  readonly codec: Pick<DnodeFace, "writeDnode">;
  readonly transport: Transport;
  readonly dialTimeoutMs: number;
  readonly counters: Pick<DnodeCounters, "gossipOut">;
}

export class GossipSender {
  readonly #options: GossipSenderOptions;
  /** ID of the next frame. Gossip has its own ID sequence, starting at 0. */
  #id = 0n;
  readonly #open = new Set<ByteStream>();
  #isClosed = false;

  constructor(options: GossipSenderOptions) {
    this.#options = options;
  }

  /**
   * Sends text produced by writeGossip(). Delivery is not confirmed, because Dynomite does not
   * reply to gossip.
   */
  async send(text: Uint8Array, to: PeerAddress, sameDc: boolean): Promise<void> {
    const { transport, codec, dialTimeoutMs, counters } = this.#options;
    const stream = await transport.dial(to, dialTimeoutMs).catch(() => undefined);
    if (stream === undefined) return;
    if (this.#isClosed) {
      stream.destroy();
      return;
    }
    this.#open.add(stream);
    stream.start({
      received() {},
      ended: () => stream.destroy(),
      drained() {},
      closed: () => this.#open.delete(stream),
    });
    stream.write(gossipFrame(codec, text, this.#id++, sameDc));
    counters.gossipOut++;
    stream.end();
  }

  close(): void {
    this.#isClosed = true;
    for (const stream of [...this.#open]) stream.destroy();
  }
}
