/**
 * The fast path of plain clients in strict shards. The leading commands on keys of an input chunk
 * are forwarded together, without being dispatched. While a client uses only this member's shard,
 * its commands take that shard's own fast path.
 */
import { joined } from "../../codec/concat.ts";
import type { Client, RequestDriver, SessionClient } from "../../engine/client.ts";
import { contentOf, itemEnd } from "../../engine/encoded-replies.ts";
import type { FeedOutcome, KernelDriver } from "../../engine/kernel-driver.ts";
import type { SlotFilter } from "../../strict/clients/request-scanner.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import type { ClientState } from "../client-state.ts";
import type { CommandHost } from "../session-command.ts";
import { callerOf } from "./calls.ts";
import { ForwardedPipeline } from "./forwarded-pipeline.ts";
import type { Router } from "./router.ts";
import { isByDigest, type ShardScripts } from "./shard-scripts.ts";
import { Slab } from "./slab.ts";

export interface ForwardingDriverParts {
  readonly host: Pick<CommandHost, "clients" | "store">;
  readonly strict: StrictKeyspace;
  readonly router: Router;
  readonly scripts: ShardScripts;
  readonly isRouted: (session: Client) => boolean;
  /** Records that a client has sent a key of another shard. */
  readonly noteForeignKey: (session: ClientState, slot: number) => void;
}

const LF = 10;

export const consumedOnly = (consumed: number): FeedOutcome => ({
  consumed,
  wanted: 0,
  later: undefined,
  stopped: false,
  again: undefined,
  broken: false,
});

export class ForwardingDriver implements RequestDriver {
  readonly #parts: ForwardingDriverParts;
  readonly #kernel: KernelDriver;
  /** The driver of the clients that route their commands themselves. */
  readonly #direct: RequestDriver;
  /** Runs the leading commands of this member's shard, and forwards the rest. */
  readonly #ownFirst: RequestDriver;
  /** The clients whose last pipeline had commands of another shard. */
  readonly #spanning = new WeakSet<Client>();
  readonly #slab = new Slab();
  #requests = 0;

  constructor(parts: ForwardingDriverParts, driver: KernelDriver) {
    this.#parts = parts;
    this.#kernel = driver;
    this.#direct = parts.strict.inFrontOf(driver);
    const forwarder: RequestDriver = {
      hostCommands: 0,
      bytesAfterCommand: 0,
      scan: (...args) => driver.scan(...args),
      feed: (...args) => this.#forward(...args),
    };
    this.#ownFirst = parts.strict.inFrontOf(forwarder, (slots) => ({
      count: slots.count,
      has: (slot, command, bytes, start) =>
        slots.has(slot) && this.#hasScript(slot, command, bytes, start),
    }));
  }

  get hostCommands(): number {
    return this.#direct.hostCommands + this.#ownFirst.hostCommands + this.#requests;
  }

  get bytesAfterCommand(): number {
    return this.#kernel.bytesAfterCommand;
  }

  scan(...args: Parameters<KernelDriver["scan"]>): number {
    return this.#kernel.scan(...args);
  }

  feed(client: SessionClient, parts: readonly Uint8Array[], total: number): FeedOutcome {
    const { session } = client;
    if (!this.#parts.isRouted(session)) return this.#direct.feed(client, parts, total);
    if (this.#spanning.has(session)) return this.#forward(client, parts, total);
    return this.#ownFirst.feed(client, parts, total);
  }

  #forward(client: SessionClient, parts: readonly Uint8Array[], total: number): FeedOutcome {
    const { host, strict, router } = this.#parts;
    const session = client.session as ClientState;
    if (!session.isPlainAndStrict || client.mustWait?.())
      return this.#kernel.feed(client, parts, total);
    const input = joined(parts);
    const ends: number[] = [];
    const slots: number[] = [];
    const writes: boolean[] = [];
    const filter: SlotFilter = {
      count: 0,
      has: (slot, command, bytes, start) => {
        if (!this.#hasScript(slot, command, bytes, start)) return false;
        if (start !== 0) ends.push(start);
        slots.push(slot);
        writes.push(command.writes);
        return true;
      },
    };
    const { scanner } = strict;
    scanner.scan(input, 0, host.store.maxBulkBytes, session, filter);
    const { count, end } = scanner;
    if (count === 0) return this.#kernel.feed(client, parts, total);
    // If an incomplete command follows, the filter has already recorded the end of the last one.
    if (ends.length < count) ends.push(end);
    this.#requests += count;
    client.countCommands?.(count, scanner.lastName);
    if (scanner.writes) session.hasStrictWrite = true;
    const { own } = router.map;
    const foreign = slots.find((slot) => !own?.slots.has(slot));
    if (foreign === undefined) this.#spanning.delete(session);
    else {
      this.#spanning.add(session);
      this.#parts.noteForeignKey(session, foreign);
    }
    const requests = {
      bytes: this.#slab.copy(end === total ? input : input.subarray(0, end)),
      ends,
      slots,
      writes,
    };
    session.observer?.starting(requests.bytes);
    const abort = () => host.clients.get(session.id)?.kill(false);
    client.answerInPart(new ForwardedPipeline(router, callerOf(session), requests, abort).next());
    return consumedOnly(end);
  }

  /** Returns false for an EVALSHA whose script may have to be copied to the shard first. */
  readonly #hasScript: SlotFilter["has"] = (slot, { text }, bytes, start) =>
    !isByDigest(text) || this.#parts.scripts.isKnown(digestAt(bytes, start), slot);
}

/** Returns the second word of the request at `start`. */
function digestAt(bytes: Uint8Array, start: number): Uint8Array {
  const at = itemEnd(bytes, bytes.indexOf(LF, start) + 1);
  return contentOf(bytes.subarray(at, itemEnd(bytes, at)));
}
