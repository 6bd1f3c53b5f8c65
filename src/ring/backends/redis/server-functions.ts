/**
 * Replicates Redis functions (FUNCTION LOAD and others) to the backends of all members. All
 * libraries together form one stamped value, and the last write wins. A single member applies every
 * change, so that concurrent changes are not lost, and sends the result to the others. A member
 * that was down requests the current value when it returns.
 *
 *   REQUEST_KIND.functions starts with a u8 operation:
 *     CHANGE   a list of arguments         response: the backend's reply
 *     ASK      empty                       response: the stamp and the output of FUNCTION DUMP
 *     TAKE     u64 stamp, bytes of a dump  response: empty
 */

import { ServerFacts } from "../../../backend/redis/server-facts.ts";
import type { StampedStore } from "../../../backend/redis/stamped-store.ts";
import { RingletError } from "../../../base/errors.ts";
import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import { latin1 } from "../../../base/latin1.ts";
import type { Logger } from "../../../base/logger.ts";
import type { Runtime } from "../../../base/runtime.ts";
import type { MemberEvent } from "../../../cluster/peers/peers.ts";
import type { Member } from "../../../cluster/placement/topology.ts";
import { REQUEST_KIND } from "../../../cluster/ring-api.ts";
import { contentOf, isError } from "../../../engine/encoded-replies.ts";
import { storageRefused } from "../../commands/multi-key/reply-parts.ts";
import type { DataRing } from "./data-requests.ts";

export interface ServerFunctionsParts {
  readonly ring: DataRing & { onMembers(listener: (event: MemberEvent) => void): () => void };
  readonly store: StampedStore;
  readonly runtime: Runtime;
  readonly log: Logger;
  readonly requestTimeoutMs: () => number;
}

const CHANGE = 1;
const ASK = 2;
const TAKE = 3;

const TEXT = new TextEncoder();
const NOTHING = new Uint8Array(0);
/** The FUNCTION subcommands that modify the libraries. */
const CHANGES: ReadonlySet<string> = new Set(["load", "delete", "flush", "restore"]);
const DUMP = ["FUNCTION", "DUMP"].map((word) => TEXT.encode(word));
/** Maximum length of a subcommand, in bytes. */
const WORD_BYTES = 64;

export class ServerFunctions {
  readonly #parts: ServerFunctionsParts;
  readonly #facts: ServerFacts;
  /** The most recently queued operation. Operations on functions run one at a time. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: ServerFunctionsParts) {
    this.#parts = parts;
    const { ring, store } = parts;
    this.#facts = new ServerFacts((args) => store.query(args));
    ring.onRequest(REQUEST_KIND.functions, ({ body, deadline }) =>
      this.#serve(new FieldReader(body.slice()), deadline),
    );
    ring.onMembers(({ kind, member }) => {
      if (kind === "up") void this.#learnFrom(member);
    });
  }

  isChange([, subcommand = NOTHING]: readonly Uint8Array[]): boolean {
    const word = latin1(subcommand, 0, Math.min(subcommand.length, WORD_BYTES));
    return CHANGES.has(word.toLowerCase());
  }

  /**
   * Runs a change on the first available member. Resolves to that member's backend reply after the
   * change has been sent to the other members.
   */
  async change(args: readonly Uint8Array[], deadline: number): Promise<Uint8Array> {
    const { ring, runtime } = this.#parts;
    const { members, self } = ring.topology;
    const first = members.find((member) => this.#isThere(member));
    if (first === undefined || first === self) return this.#change(args, deadline);
    const body = new FieldWriter().u8(CHANGE).list(args).done();
    const left = Math.max(0, deadline - runtime.monotonic());
    return ring.request(first, REQUEST_KIND.functions, body, left);
  }

  /**
   * Called when the backend is reachable again. Fetches the functions from the other members,
   * because the backend may have missed changes or lost all of its functions.
   */
  serverIsBack(): void {
    for (const member of this.#others()) void this.#learnFrom(member);
  }

  async #serve(reader: FieldReader, deadline: number): Promise<Uint8Array> {
    switch (reader.u8()) {
      case CHANGE:
        return this.#change(reader.list(), deadline);
      case ASK:
        return this.#inTurn(() => this.#told());
      case TAKE:
        await this.#take(reader.u64(), reader.bytes());
        return NOTHING;
      default:
        throw new RingletError("MALFORMED_REQUEST", "the request about functions is unknown");
    }
  }

  async #change(args: readonly Uint8Array[], deadline: number): Promise<Uint8Array> {
    const { ring, runtime, store } = this.#parts;
    const changed = await this.#inTurn(async () => {
      const reply = await store.query(args).catch(storageRefused);
      if (isError(reply)) return { reply, told: undefined };
      await this.#facts.write("functions", store.newStamp());
      return { reply, told: await this.#told() };
    });
    const { reply, told } = changed;
    if (told === undefined) return reply;
    const body = new Uint8Array([TAKE, ...told]);
    const left = Math.max(0, deadline - runtime.monotonic());
    const heard = this.#others().map((member) =>
      ring.request(member, REQUEST_KIND.functions, body, left),
    );
    await Promise.allSettled(heard);
    return reply;
  }

  /** Encodes the stamp and the dump of the local backend's functions. */
  async #told(): Promise<Uint8Array> {
    const stamp = await this.#facts.read("functions");
    const dump = await this.#parts.store.query(DUMP);
    return new FieldWriter().u64(stamp).bytes(contentOf(dump)).done();
  }

  async #learnFrom(member: Member): Promise<void> {
    const { log, requestTimeoutMs, ring, store } = this.#parts;
    if (!store.isUp || ring.dnode(member) !== undefined) return;
    try {
      const body = new Uint8Array([ASK]);
      const answer = await ring.request(member, REQUEST_KIND.functions, body, requestTimeoutMs());
      const reader = new FieldReader(answer.slice());
      await this.#take(reader.u64(), reader.bytes());
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      log.debug("A member has not sent its functions.", {
        member: member.index,
        error: error.message,
      });
    }
  }

  /** Restores another backend's functions if their stamp is newer. */
  #take(stamp: bigint, dump: Uint8Array): Promise<void> {
    const { log, store } = this.#parts;
    return this.#inTurn(async () => {
      if (stamp <= (await this.#facts.read("functions"))) return;
      store.observe(stamp);
      const restore = [..."FUNCTION RESTORE".split(" ").map((word) => TEXT.encode(word)), dump];
      const reply = await store.query([...restore, TEXT.encode("FLUSH")]);
      if (!isError(reply)) await this.#facts.write("functions", stamp);
      else
        log.warn("The backend rejected the functions of the other members.", {
          reason: latin1(reply, 1, reply.length - 2),
        });
    });
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work, work);
    this.#last = done.catch(() => {});
    return done;
  }

  #isThere(member: Member): boolean {
    const { ring } = this.#parts;
    return ring.isUp(member) && ring.dnode(member) === undefined;
  }

  #others(): Member[] {
    const { members, self } = this.#parts.ring.topology;
    return members.filter((member) => member !== self && this.#isThere(member));
  }
}
