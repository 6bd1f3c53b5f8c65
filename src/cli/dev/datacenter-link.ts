// The network between the datacenters of `ringlet dev`, which can be delayed and cut. Each node
// advertises the port of a relay instead of its own peer port. The relay reads the datacenter of
// the connecting node from its hello, and affects only connections from other datacenters.

import { connect, createServer, type Socket } from "node:net";
import { listenOn } from "../../runtime/node/net/tcp.ts";
import { DEV_HOST } from "./plan.ts";

/** The most bytes that one direction of a connection holds before it stops reading. */
const WINDOW_BYTES = 4 * 1024 * 1024;
/** The hello names the datacenter within this many bytes from the start of a connection. */
const OPENING_BYTES = 4096;

export class DatacenterLink {
  /** The delay in each direction, in ms. */
  delayMs = 0;
  /** If set, only the traffic to and from this datacenter is delayed. */
  onlyDelayed: string | undefined;
  /** The number of bytes that have been sent from one datacenter to another. */
  bytes = 0;
  readonly #cutOff = new Set<string>();
  readonly #lines = new Set<DelayLine>();
  readonly #nameInHello: RegExp;

  /** With "rack", racks take the place of datacenters, so that one member can be delayed. */
  constructor(between: "datacenter" | "rack" = "datacenter") {
    this.#nameInHello = new RegExp(`"${between}":"([^"]+)"`);
  }

  /** Stops all traffic to and from a datacenter. Open connections go silent, and new ones fail. */
  cut(datacenter: string): void {
    this.#cutOff.add(datacenter);
  }

  get isCut(): boolean {
    return this.#cutOff.size > 0;
  }

  heal(): void {
    this.#cutOff.clear();
    for (const line of this.#lines) line.deliver();
  }

  /** Starts the relay to a node's peer port, and resolves to the port that the node advertises. */
  async relay(datacenter: string, peerPort: number): Promise<number> {
    const server = createServer({ noDelay: true }, (dialler) =>
      this.#join(dialler, connect({ host: DEV_HOST, port: peerPort, noDelay: true }), datacenter),
    );
    return (await listenOn(server.unref(), { host: DEV_HOST, port: 0 })).port;
  }

  #join(dialler: Socket, acceptor: Socket, to: string): void {
    let from = to;
    let opening = "";
    const readOpening = (chunk: Buffer) => {
      opening += chunk.toString("latin1", 0, OPENING_BYTES);
      const named = this.#nameInHello.exec(opening)?.[1];
      from = named ?? to;
      if (delayMs() === Infinity) for (const socket of [dialler, acceptor]) socket.destroy();
      if (named !== undefined || opening.length >= OPENING_BYTES) dialler.off("data", readOpening);
    };
    dialler.on("data", readOpening);
    const delayMs = () => {
      if (from === to) return 0;
      if (this.#cutOff.has(from) || this.#cutOff.has(to)) return Infinity;
      return [undefined, from, to].includes(this.onlyDelayed) ? this.delayMs : 0;
    };
    const forward = (source: Socket, target: Socket) => {
      const line = new DelayLine(source, target, delayMs);
      this.#lines.add(line);
      target.on("close", () => this.#lines.delete(line));
      source.on("data", ({ length }: Buffer) => {
        if (from !== to) this.bytes += length;
      });
    };
    forward(dialler, acceptor);
    forward(acceptor, dialler);
  }
}

/** One direction of a connection. It delivers the bytes and then the end, each after the delay. */
class DelayLine {
  readonly #source: Socket;
  readonly #target: Socket;
  readonly #delayMs: () => number;
  readonly #queue: { readonly at: number; readonly chunk: Buffer | undefined }[] = [];
  #queuedBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(source: Socket, target: Socket, delayMs: () => number) {
    this.#source = source;
    this.#target = target;
    this.#delayMs = delayMs;
    source.on("data", (chunk: Buffer) => this.#add(chunk));
    source.on("close", () => this.#add(undefined));
    // An error closes the socket, which the other node learns in the same way.
    source.on("error", () => {});
    target.on("drain", () => this.deliver());
  }

  /** Delivers what is due, and schedules the rest. */
  deliver(): void {
    clearTimeout(this.#timer);
    while (this.#queue.length > 0) {
      const { at, chunk } = this.#queue[0]!;
      const waitMs = at + this.#delayMs() - performance.now();
      if (waitMs > 0) {
        if (waitMs !== Infinity) this.#timer = setTimeout(() => this.deliver(), waitMs);
        break;
      }
      this.#queue.shift();
      this.#queuedBytes -= chunk?.length ?? 0;
      if (chunk === undefined) this.#target.destroySoon();
      else this.#target.write(chunk);
    }
    if (this.#queuedBytes + this.#target.writableLength > WINDOW_BYTES) this.#source.pause();
    else this.#source.resume();
  }

  #add(chunk: Buffer | undefined): void {
    this.#queue.push({ at: performance.now(), chunk });
    this.#queuedBytes += chunk?.length ?? 0;
    this.deliver();
  }
}
