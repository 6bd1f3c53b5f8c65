/**
 * Sends calls to other members and to this member itself, and matches the answers to them.
 *
 * A packet is a u8 type and a u32 call ID, and then:
 *
 *     HELLO     nothing. The sender accepts calls from now on
 *     LEAVING   nothing. The sender is shutting down
 *     GOODBYE   nothing. The sender has received LEAVING, and sends no further calls
 *     CALL      the call (calls.ts) and its body
 *     MORE      nothing. Asks for the next part of a result
 *     CANCEL    nothing. Ends a blocking command or a result in parts
 *     ANSWER    u8 kind, and the bytes
 */
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import type { Runtime } from "../../base/runtime.ts";
import { sleep } from "../../base/sleep.ts";
import {
  ANSWER_KINDS,
  type Answer,
  type Call,
  LOST,
  NOTHING,
  readCall,
  writeCall,
} from "./calls.ts";
import { Exchange, ServedCall } from "./exchange.ts";
import { type ChannelLinks, PacketChannel } from "./packet-channel.ts";

const [HELLO, LEAVING, GOODBYE, CALL, MORE, CANCEL, ANSWER] = [0, 1, 2, 3, 4, 5, 6];
const DRAIN_POLL_MS = 5;

interface Peer {
  state: "unknown" | "serving" | "leaving";
  /** True if the peer has been told that this member accepts calls, and may still send some. */
  mayCall: boolean;
  readonly sent: Map<number, Exchange>;
  readonly served: Map<number, ServedCall>;
}

/** Runs a call and resolves to its last answer. Never rejects. */
export type Serve = (served: ServedCall) => Promise<Answer>;

export class CallLinks {
  readonly self: string;
  /** Called when another member starts to accept calls, for example after its restart. */
  onServing: ((member: string) => void) | undefined;
  readonly #runtime: Pick<Runtime, "endOfTurn" | "after">;
  readonly #channel: PacketChannel;
  readonly #serve: Serve;
  readonly #peers = new Map<string, Peer>();
  readonly #head = new FieldWriter();
  #lastId = 0;
  #isLeaving = false;

  constructor(
    links: ChannelLinks,
    runtime: Pick<Runtime, "endOfTurn" | "after" | "buffers">,
    serve: Serve,
  ) {
    this.self = links.self;
    this.#runtime = runtime;
    this.#serve = serve;
    this.#channel = new PacketChannel(links, runtime, {
      received: (from, packet) => this.#receive(from, packet),
      linkChanged: (member, isUp) => {
        this.#forget(member);
        if (isUp) this.#greet(member);
      },
    });
    for (const member of links.up) this.#greet(member);
  }

  /** Returns true if a member is connected and accepts calls. */
  isServing(member: string): boolean {
    return member === this.self || this.#peers.get(member)?.state === "serving";
  }

  /** Sends a call to a member for which isServing() is true. The body must not change afterwards. */
  open(member: string, call: Call): Exchange {
    if (member === this.self) return this.#openHere(call);
    this.#lastId = (this.#lastId + 1) >>> 0;
    const id = this.#lastId;
    const exchange = new Exchange(member, (signal) =>
      this.#signal(member, signal === "more" ? MORE : CANCEL, id),
    );
    exchange.origin = call.caller.origin;
    this.#peerOf(member).sent.set(id, exchange);
    const head = this.#head.clear().u8(CALL).u32(id);
    writeCall(head, call);
    this.#channel.send(member, head.u32(call.body.length).done(), call.body);
    return exchange;
  }

  #openHere(call: Call): Exchange {
    const served = new ServedCall(this.self, call, (answer) => exchange.receive(answer));
    const exchange: Exchange = new Exchange(this.self, (signal) =>
      signal === "more" ? served.askForMore() : served.cancel("caller"),
    );
    void this.#serve(served).then(served.send);
    return exchange;
  }

  /**
   * Asks the other members to send no further calls, and hands their blocked clients back. Resolves
   * when all their calls have been answered.
   */
  async drain(): Promise<void> {
    this.#isLeaving = true;
    for (const [member, { served }] of this.#peers) {
      this.#signal(member, LEAVING);
      for (const one of served.values()) one.cancel("member");
    }
    const isBusy = ({ mayCall, served }: Peer) => mayCall || served.size !== 0;
    while ([...this.#peers.values()].some(isBusy) || !this.#channel.isIdle) {
      await sleep(this.#runtime, DRAIN_POLL_MS);
    }
  }

  /** Cancels the calls of clients that have given up, which a stalled member has yet to read. */
  tick(): void {
    for (const { sent } of this.#peers.values()) {
      for (const exchange of sent.values()) {
        const { origin } = exchange;
        if (origin?.untilChecked() === undefined && origin?.isGone) exchange.cancel();
      }
    }
  }

  close(): void {
    this.#isLeaving = true;
    for (const member of [...this.#peers.keys()]) this.#forget(member);
  }

  #greet(member: string): void {
    if (this.#isLeaving) return;
    this.#peerOf(member).mayCall = true;
    this.#signal(member, HELLO);
  }

  #forget(member: string): void {
    const peer = this.#peers.get(member);
    this.#peers.delete(member);
    for (const exchange of peer?.sent.values() ?? []) exchange.receive(LOST);
    for (const served of peer?.served.values() ?? []) served.cancel("caller");
  }

  #signal(member: string, type: number, id = 0): void {
    this.#channel.send(member, this.#head.clear().u8(type).u32(id).done(), NOTHING);
  }

  #receive(from: string, packet: Uint8Array): void {
    const peer = this.#peerOf(from);
    const reader = new FieldReader(packet);
    const type = reader.u8();
    const id = reader.u32();
    switch (type) {
      case HELLO: {
        const isNew = peer.state === "unknown";
        // The peer may have started to listen only after this member's greeting.
        if (isNew) this.#greet(from);
        peer.state = "serving";
        if (isNew) this.onServing?.(from);
        break;
      }
      case LEAVING:
        peer.state = "leaving";
        this.#signal(from, GOODBYE);
        break;
      case GOODBYE:
        peer.mayCall = false;
        break;
      case CALL:
        this.#accept(from, peer, id, readCall(reader));
        break;
      case MORE:
        peer.served.get(id)?.askForMore();
        break;
      case CANCEL:
        peer.served.get(id)?.cancel("caller");
        break;
      case ANSWER: {
        const exchange = peer.sent.get(id);
        exchange?.receive({ kind: ANSWER_KINDS[reader.u8()]!, bytes: reader.bytes() });
        if (exchange?.isOver) peer.sent.delete(id);
      }
    }
  }

  #accept(from: string, peer: Peer, id: number, call: Call): void {
    const served = new ServedCall(from, call, ({ kind, bytes }) => {
      // The caller has given up the calls of an earlier link.
      if (this.#peers.get(from) !== peer) return;
      const head = this.#head.clear().u8(ANSWER).u32(id).u8(ANSWER_KINDS.indexOf(kind));
      // Other clients do not wait for all large values that were requested before their commands.
      const isLastOfRead = kind === "done" && call.kind === "requests" && !call.writes;
      this.#channel.send(from, head.u32(bytes.length).done(), bytes, isLastOfRead);
    });
    if (this.#isLeaving) served.cancel("member");
    peer.served.set(id, served);
    void this.#serve(served).then((answer) => {
      peer.served.delete(id);
      served.send(answer);
    });
  }

  #peerOf(member: string): Peer {
    let peer = this.#peers.get(member);
    if (peer === undefined) {
      peer = { state: "unknown", mayCall: false, sent: new Map(), served: new Map() };
      this.#peers.set(member, peer);
    }
    return peer;
  }
}
