/** Runs the calls of all members, including this one, in this member's shard. */
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { RespWriter } from "../../codec/resp-writer.ts";
import type { BlockedClients, Release, RequestDriver } from "../../engine/client.ts";
import { fitsArity } from "../../engine/command-table.ts";
import { errorReply, isError, isNull } from "../../engine/encoded-replies.ts";
import { errorText } from "../../engine/error-text.ts";
import { encodeRequest, type LaterReply, writeWhole } from "../../engine/kernel-driver.ts";
import { wrongArity } from "../../store/command.ts";
import { proposalOf } from "../../strict/clients/strict-driver.ts";
import { isSlotsMoved, StrictError } from "../../strict/error.ts";
import type { StrictKeyspace } from "../../strict/keyspace.ts";
import { decodeTransaction, encodeReplies } from "../../strict/log/transaction.ts";
import type { Shards } from "../../strict/shards/shards.ts";
import type { CommandHost } from "../session-command.ts";
import { CHEAP_READ } from "./all-shards.ts";
import {
  type Answer,
  type Call,
  type CallKind,
  done,
  encodeWait,
  LOST,
  NOBODY,
  NOT_RUN,
  NOTHING,
} from "./calls.ts";
import type { ServedCall } from "./exchange.ts";
import { consumedOnly } from "./forwarding-driver.ts";
import { encodeCounts } from "./key-counts.ts";
import { ServedRequests } from "./served-requests.ts";
import { Slab } from "./slab.ts";
import { argumentsOf, rowOf, StandIn, wordsOf } from "./stand-in.ts";

export interface ShardServerParts {
  readonly host: Pick<CommandHost, "table" | "log" | "runtime">;
  readonly strict: StrictKeyspace;
  readonly shards: Shards;
  /** Do the work of the calls of these kinds. */
  readonly search: (call: Call) => Promise<Uint8Array>;
  readonly changes: (served: ServedCall) => Promise<Answer>;
  readonly announced: (call: Call) => void;
  /** See ClientWatch.untilCaughtUp(). */
  readonly untilCaughtUp: () => Promise<void> | undefined;
}

/** The calls that the shard does not check against the version of its slots. */
const READ_OUTSIDE_LOG: ReadonlySet<CallKind> = new Set(["watch", "counts", "search", "changes"]);
/** The number of clients of each member for which a ServedRequests is retained. */
const MAX_CLIENTS = 1024;

/** The driver after the fast path. It runs nothing, so that the caller sends the rest again. */
const NO_DRIVER: RequestDriver = {
  hostCommands: 0,
  bytesAfterCommand: 0,
  scan: () => 0,
  feed: () => consumedOnly(0),
};

export class ShardServer {
  readonly #parts: ShardServerParts;
  readonly #driver: RequestDriver;
  /** The fast path sizes the proposals of a client from its earlier ones, so these are reused. */
  readonly #ofClients = new Map<string, Map<number, ServedRequests>>();
  readonly #slab = new Slab();
  /** The calls with blocking commands, by the ID of their stand-in. */
  readonly #blocking = new Map<number, { served: ServedCall; release?: Release | undefined }>();
  #lastId = 0;

  constructor(parts: ShardServerParts) {
    this.#parts = parts;
    this.#driver = parts.strict.plainInFrontOf(NO_DRIVER);
    // The next attempt of a blocked command would otherwise find the copy of a key that has moved.
    parts.shards.onSlots(() => {
      for (const { served } of this.#blocking.values()) {
        if (!this.#owns(served.call)) served.cancel("member");
      }
    });
  }

  /** Returns a registry that has the blocked stand-ins in addition to `clients`. */
  blockedClients(clients: BlockedClients): BlockedClients {
    return {
      get: (id) => {
        if (id >= 0) return clients.get(id);
        const isFinishing = this.#blocking.get(id)?.served.cancelledBy !== undefined;
        return { isFinishing, origin: { untilChecked: this.#parts.untilCaughtUp } };
      },
      setWaiting: (id, release, giveUp, timeoutMs) => {
        if (id >= 0) return clients.setWaiting(id, release, giveUp, timeoutMs);
        const blocked = this.#blocking.get(id);
        if (blocked === undefined) return;
        blocked.release = release;
        if (blocked.served.cancelledBy !== undefined) release?.("timeout");
      },
    };
  }

  readonly serve = async (served: ServedCall): Promise<Answer> => {
    const { call } = served;
    if (call.kind === "flushed" || call.kind === "clusterHost") {
      this.#parts.announced(call);
      return done(NOTHING);
    }
    // After a stall, the cancellation or the end of the link may follow the call in the input.
    const caughtUp = this.#parts.untilCaughtUp();
    if (caughtUp !== undefined) {
      await caughtUp;
      if (served.cancelledBy === "caller") return NOT_RUN;
    }
    if (!this.#owns(call)) return NOT_RUN;
    // Each shard adds databases through its own log, so the caller's may have more for a moment.
    if (this.#lacksDatabase(call)) return NOT_RUN;
    const standIn = new StandIn(--this.#lastId, call.caller);
    standIn.origin ??= {
      get isGone() {
        // A blocking command is also cancelled at its timeout, and ends by itself.
        return served.cancelledBy === "caller" && standIn.onBlocked === undefined;
      },
      untilChecked: this.#parts.untilCaughtUp,
      isProbe: call.caller.id === NOBODY.id,
    };
    if (call.kind === "requests") {
      const replies = await this.#runRequests(served, standIn);
      if (replies !== undefined) return replies;
    }
    // The slots may have changed during the await above.
    if (!this.#owns(call)) return NOT_RUN;
    const answer = await this.#run(served, standIn).catch((error: unknown) =>
      isSlotsMoved(error) ? NOT_RUN : done(this.#errorReplyOf(error)),
    );
    if (standIn.isStale) return NOT_RUN;
    return READ_OUTSIDE_LOG.has(call.kind) && !this.#owns(call) ? NOT_RUN : answer;
  };

  #lacksDatabase({ kind, caller, body }: Call): boolean {
    const count = this.#parts.strict.databaseCount;
    if (caller.database >= count) return true;
    if (kind !== "transaction") return false;
    const { commands, watched } = decodeTransaction(body);
    return [...commands, ...watched].some(({ database }) => database >= count);
  }

  #owns({ slot, whole }: Call): boolean {
    const { slots } = this.#parts.shards;
    if (slots === undefined) return false;
    if (whole !== undefined) return slots.shard === whole.shard && slots.count === whole.slots;
    return slot === undefined || slots.has(slot);
  }

  /** Resolves to undefined if the first request must be run by itself. */
  async #runRequests(served: ServedCall, standIn: StandIn): Promise<Answer | undefined> {
    const { id } = served.call.caller;
    let ofMember = this.#ofClients.get(served.from);
    if (ofMember === undefined || ofMember.size > MAX_CLIENTS) {
      ofMember = new Map();
      this.#ofClients.set(served.from, ofMember);
    }
    let requests = ofMember.get(id);
    if (requests === undefined || requests.isInUse) {
      requests = new ServedRequests(this.#parts.host.runtime, this.#slab);
      ofMember.set(id, requests);
    }
    try {
      return await requests.run(this.#driver, served, standIn);
    } catch (error) {
      // An error reply would stand for one request, and the caller would send the others again.
      this.#errorReplyOf(error);
      return LOST;
    }
  }

  async #run(served: ServedCall, standIn: StandIn): Promise<Answer> {
    const { strict, search, changes } = this.#parts;
    const { call } = served;
    switch (call.kind) {
      case "requests":
      case "command":
        return this.#runCommand(served, standIn);
      case "transaction":
        return done(await this.#runTransaction(call, standIn));
      case "watch":
        return done(await this.#watch(call, standIn));
      case "kill":
        return done(await bytesOf(strict.scriptLog.kill(call.body[0] === 1), standIn));
      case "changes":
        return changes(served);
      default: {
        // After a linearizable read, this member has every write that was acknowledged.
        const read = await strict.runFor({ ...NOBODY, reads: standIn.reads }, CHEAP_READ, true);
        if (isError(read)) return done(read);
        return done(call.kind === "counts" ? encodeCounts(strict.store!) : await search(call));
      }
    }
  }

  /** Runs the first request of a call. */
  async #runCommand(served: ServedCall, standIn: StandIn): Promise<Answer> {
    const { host, strict } = this.#parts;
    const { body, writes } = served.call;
    const words = wordsOf(body);
    const args = argumentsOf(words);
    const row = rowOf(host.table, words);
    // The internal commands of the memcached door have no row.
    if (row === undefined) return done(await strict.runFor(standIn, words, !writes));
    if (row.keyspace === undefined) {
      return done(await bytesOf(strict.scriptLog.manage(standIn, args), standIn));
    }
    // The scanner leaves a command with too few arguments to the kernel.
    if (!fitsArity(row.facts, words.length)) throw wrongArity(row.fullName);
    strict.admit(standIn, row, args);
    if (!row.facts.flags.includes("blocking")) {
      return done(await bytesOf(strict.run(standIn, row, args), standIn));
    }
    if (served.cancelledBy !== undefined) return NOT_RUN;
    this.#blocking.set(standIn.id, { served });
    served.onSignal = () => this.#blocking.get(standIn.id)?.release?.("timeout");
    standIn.onBlocked = ({ timeoutMs, args: again = words }) =>
      served.send({
        kind: "blocked",
        bytes: encodeWait({ timeoutMs, request: encodeRequest(again) }),
      });
    try {
      const reply = await bytesOf(strict.run(standIn, row, args), standIn);
      return served.cancelledBy !== undefined && isNull(reply) ? NOT_RUN : done(reply);
    } finally {
      this.#blocking.delete(standIn.id);
    }
  }

  async #runTransaction({ body }: Call, standIn: StandIn): Promise<Uint8Array> {
    const { host, strict } = this.#parts;
    for (const { request } of decodeTransaction(body).commands) {
      const words = wordsOf(request);
      strict.admit(standIn, rowOf(host.table, words)!, argumentsOf(words));
    }
    const proposal = { ...proposalOf(standIn, body, false), isTransaction: true };
    return (await strict.order(proposal)).replies;
  }

  /** The caller stores the versions, and releases the keys that were missing. */
  async #watch({ body }: Call, standIn: StandIn): Promise<Uint8Array> {
    const words = wordsOf(body);
    const reply = await bytesOf(this.#parts.strict.watch(standIn, argumentsOf(words))!, standIn);
    if (isError(reply)) return reply;
    const versions = new Map(standIn.watched.remote.map((one) => [latin1(one.key), one.version]));
    return encodeReplies(words.slice(1).map((key) => fromLatin1(versions.get(latin1(key))!)));
  }

  /** Logs the error if it is an internal one. */
  #errorReplyOf(error: unknown): Uint8Array {
    if (error instanceof StrictError) return errorReply(error.message);
    return errorReply(errorText(error, { command: "forwarded", log: this.#parts.host.log }));
  }
}

async function bytesOf(later: LaterReply, { protocol }: StandIn): Promise<Uint8Array> {
  const writer = new RespWriter();
  writer.protocol = protocol;
  await writeWhole(later, writer);
  return writer.view();
}
