/**
 * Runs the pipelined requests of a call on the fast path of this member's shard. It takes the place
 * of the client's connection, and stops taking requests once it has enough replies.
 */
import type { Runtime, Timer } from "../../base/runtime.ts";
import { joined } from "../../codec/concat.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { Client, RequestDriver, SessionClient } from "../../engine/client.ts";
import type { LaterReply, LateWrite, RestOfReply } from "../../engine/kernel-driver.ts";
import { type Answer, done } from "./calls.ts";
import type { ServedCall } from "./exchange.ts";
import type { Slab } from "./slab.ts";

/** The size at which replies are sent as a part, or further requests are left to another call. */
const PART_BYTES = 256 * 1024;

/** How often a reply that waits for the caller is asked whether it can be held any longer. */
const PRESSURE_POLL_MS = 100;

/** A partial reply that the shard has delivered after awaitAnswer(), if there is one. */
type Delivery = { readonly part: LaterReply; readonly next?: (() => void) | undefined } | undefined;

export class ServedRequests implements SessionClient {
  readonly kernelConnection = 0;
  readonly closing = false;
  session!: Client;
  /** True from the start of run() until it has ended normally. */
  isInUse = false;
  #served: ServedCall | undefined;
  #replies: Uint8Array[] = [];
  #bytes = 0;
  /** True if some consumed requests were not run, so that no later request may run. */
  #hasSkipped = false;
  #awaited: Promise<Delivery> | undefined;
  #deliver: ((delivery: Delivery) => void) | undefined;

  readonly #runtime: Pick<Runtime, "after" | "buffers">;
  readonly #slab: Slab;

  constructor(runtime: Pick<Runtime, "after" | "buffers">, slab: Slab) {
    this.#runtime = runtime;
    this.#slab = slab;
  }

  get protocol(): 2 | 3 {
    return this.session.protocol;
  }

  mustWait(): boolean {
    return this.#bytes >= PART_BYTES;
  }

  /** Resolves to undefined if the fast path does not take the first request. */
  async run(
    driver: Pick<RequestDriver, "feed">,
    served: ServedCall,
    session: Client,
  ): Promise<Answer | undefined> {
    this.isInUse = true;
    this.session = session;
    this.#served = served;
    this.#hasSkipped = false;
    const { body } = served.call;
    let at = 0;
    while (at < body.length && !this.mustWait() && !this.#hasSkipped && !this.#isAbandoned) {
      const rest = at === 0 ? body : body.subarray(at);
      const { consumed, later } = driver.feed(this, [rest], rest.length);
      if (consumed === 0 && later === undefined) break;
      at += consumed;
      if (later !== undefined) await this.#write(later);
      while (this.#awaited !== undefined) {
        const delivery = await this.#awaited;
        this.#awaited = undefined;
        if (delivery !== undefined) await this.#continue(delivery);
      }
    }
    this.isInUse = false;
    // This object outlives the call, whose requests may be large.
    this.#served = undefined;
    return at === 0 ? undefined : done(this.#takeReplies());
  }

  send(bytes: Uint8Array): void {
    const pool = bytes.length > PART_BYTES ? this.#runtime.buffers : undefined;
    this.#add(pool?.passOn(pool.copy(bytes)) ?? this.#slab.copy(bytes));
  }

  awaitAnswer(): void {
    if (this.#deliver !== undefined) return;
    this.#awaited = new Promise((resolve) => {
      this.#deliver = resolve;
    });
  }

  answer(replies: Uint8Array): void {
    this.send(replies);
    this.#delivered(undefined);
  }

  answerInPart(part: LaterReply, next?: () => void): void {
    this.#delivered({ part, next });
  }

  execute(): never {
    throw new Error("forwarded requests are not dispatched");
  }

  get #isAbandoned(): boolean {
    return this.#served?.cancelledBy === "caller";
  }

  #delivered(delivery: Delivery): void {
    const deliver = this.#deliver;
    this.#deliver = undefined;
    deliver?.(delivery);
  }

  async #continue({ part, next }: NonNullable<Delivery>): Promise<void> {
    await this.#write(part);
    // `next` only ever has reads left, and the caller sends those again.
    if (next === undefined || this.mustWait() || this.#isAbandoned) {
      this.#hasSkipped ||= next !== undefined;
      return;
    }
    this.awaitAnswer();
    next();
  }

  /** Collects a deferred reply. A long one is sent in parts, as fast as the caller takes them. */
  async #write(later: LaterReply): Promise<void> {
    for (let next = later; ;) {
      const write: LateWrite = await next;
      const writer = new RespWriter();
      writer.protocol = this.protocol;
      write(writer);
      this.#add(writer.view());
      const { rest, unrun } = write;
      if (unrun !== undefined) this.#hasSkipped = true;
      if (rest === undefined) return;
      if (this.mustWait()) await this.#sendPart(rest);
      if (this.#isAbandoned) return rest.abandon();
      next = rest.next();
    }
  }

  async #sendPart(rest: RestOfReply): Promise<void> {
    const served = this.#served!;
    served.sendPart(this.#takeReplies());
    while (served.partsAhead > 1 && !this.#isAbandoned && !rest.isPressed) {
      let timer: Timer | undefined;
      await new Promise<void>((resolve) => {
        served.onSignal = resolve;
        timer = this.#runtime.after(PRESSURE_POLL_MS, resolve);
      });
      timer!.cancel();
    }
  }

  #add(bytes: Uint8Array): void {
    this.#replies.push(bytes);
    this.#bytes += bytes.length;
  }

  #takeReplies(): Uint8Array {
    const replies = joined(this.#replies);
    this.#replies = [];
    this.#bytes = 0;
    return replies;
  }
}
