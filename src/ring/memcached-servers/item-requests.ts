// What this node asks the servers behind other members about items, and what it answers them from
// its own.

import { RingletError } from "../../base/errors.ts";
import type { Runtime } from "../../base/runtime.ts";
import type {
  ItemCopy,
  ItemEffect,
  ServerItems,
} from "../../store/memcached-server/server-items.ts";
import { decodeParts, encodeAnswers, RequestBatches } from "../peers/request-batches.ts";
import type { Member } from "../placement/topology.ts";
import { REQUEST_KIND, type RingPort } from "../ring-api.ts";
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
  /** Makes the replicas of a key equal; this node is its executor. */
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

  /** What a member holds; null: nothing; undefined: it has not answered. */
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
   * Has a member change its copy; resolves to whether it has. `isSpread`: the other replicas of its
   * datacenter, too.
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

  /** Has a member remove all items; resolves to whether it has. */
  async flush(member: Member, deadline: number): Promise<boolean> {
    const message = { do: "flush", key: NOTHING, isSpread: false } as const;
    return (await this.#ask(member, message, deadline)).says === "done";
  }

  /** Resolves when all that was asked before has been given to the links. */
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

  /** Sends what has come from another datacenter on to the other replicas of this one. */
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
