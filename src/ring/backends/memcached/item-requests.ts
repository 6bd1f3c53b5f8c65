// Sends item requests to the other members of a memcached ring, and serves their item requests from
// the local backend.

import type { ItemCopy, ItemEffect, ServerItems } from "../../../backend/memcached/server-items.ts";
import { RingletError } from "../../../base/errors.ts";
import type { Runtime } from "../../../base/runtime.ts";
import {
  decodeParts,
  encodeAnswers,
  RequestBatches,
} from "../../../cluster/peers/request-batches.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../../../cluster/ring-api.ts";
import {
  decodeAnswer,
  decodeMessage,
  encodeAnswer,
  encodeMessage,
  FAILED,
  type ItemAnswer,
  type ItemMessage,
} from "./item-message.ts";

export interface ItemRequestsParts {
  readonly port: RingPort;
  readonly runtime: Runtime;
  readonly items: ServerItems;
  /** Repairs the replicas of a key for which this node is the executor. */
  settle(key: Uint8Array): Promise<void>;
}

export class ItemRequests {
  readonly #parts: ItemRequestsParts;
  readonly #batches: RequestBatches;

  constructor(parts: ItemRequestsParts) {
    const { port, runtime } = parts;
    this.#parts = parts;
    this.#batches = new RequestBatches({ ring: port, runtime, kind: REQUEST_KIND.items });
    port.onRequest(REQUEST_KIND.items, ({ body, deadline }) => this.#serve(body, deadline));
  }

  /**
   * Reads a member's copy of an item. Resolves to null if the member does not have the item, or to
   * undefined if it did not respond.
   */
  async read(
    member: Member,
    key: Uint8Array,
    deadline: number,
  ): Promise<ItemCopy | null | undefined> {
    const answer = await this.#ask(member, { do: "read", key, isSpread: false }, deadline);
    if (answer.says === "item") return answer.copy;
    return answer.says === "missing" ? null : undefined;
  }

  /**
   * Asks a member to apply a change to its copy, and resolves to true if it did. If `isSpread` is
   * true, the member also relays the change to the other replicas in its datacenter.
   */
  async tell(
    member: Member,
    key: Uint8Array,
    effect: ItemEffect,
    deadline: number,
    isSpread: boolean,
  ): Promise<boolean> {
    return (await this.#ask(member, { ...effect, key, isSpread }, deadline)).says === "done";
  }

  askToSettle(member: Member, key: Uint8Array, deadline: number): void {
    void this.#ask(member, { do: "settle", key, isSpread: false }, deadline);
  }

  /** Asks a member to remove all items, and resolves to true if it did. */
  async flush(member: Member, deadline: number): Promise<boolean> {
    const message = { do: "flush", key: NOTHING, isSpread: false } as const;
    return (await this.#ask(member, message, deadline)).says === "done";
  }

  /** Resolves when all earlier requests have been handed to their links. */
  sent(): Promise<void> {
    return this.#batches.sent();
  }

  async #ask(member: Member, message: ItemMessage, deadline: number): Promise<ItemAnswer> {
    return decodeAnswer(await this.#batches.ask(member, encodeMessage(message), deadline));
  }

  async #serve(body: Uint8Array, deadline: number): Promise<Uint8Array> {
    const answers = decodeParts(body).map((part) => this.#handle(decodeMessage(part), deadline));
    return encodeAnswers((await Promise.all(answers)).map(encodeAnswer));
  }

  async #handle(message: ItemMessage, deadline: number): Promise<ItemAnswer> {
    const { items, settle } = this.#parts;
    const { key } = message;
    if (message.isSpread) this.#passOn(message, deadline);
    try {
      switch (message.do) {
        case "read": {
          const held = await items.read(key);
          return held === undefined ? { says: "missing" } : { says: "item", copy: held };
        }
        case "put":
          return (await items.put(key, message.copy)) ? DONE : FAILED;
        case "touch":
          await items.touch(key, message.expiry);
          return DONE;
        case "remove":
          await items.remove(key);
          return DONE;
        case "settle":
          void settle(key.slice());
          return DONE;
        case "flush":
          await items.flush();
          return DONE;
      }
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      return FAILED;
    }
  }

  /** Relays a message from another datacenter to the other replicas in this datacenter. */
  #passOn(message: ItemMessage, deadline: number): void {
    const { port } = this.#parts;
    for (const member of port.replicasOf(message.key).local) {
      if (member === port.topology.self || !port.isUp(member)) continue;
      void this.#ask(member, { ...message, isSpread: false }, deadline);
    }
  }
}

const DONE: ItemAnswer = { says: "done" };
const NOTHING = new Uint8Array(0);
