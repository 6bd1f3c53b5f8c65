// Forwards commands to other members: a read to a replica that answers, and a write to the executor
// of its keys.

import { RingletError } from "../../../base/errors.ts";
import { FieldReader } from "../../../base/fields.ts";
import { RING_FORMAT } from "../../../base/ring-format.ts";
import type { Timer } from "../../../base/runtime.ts";
import { executorOrder, hasSuccessor } from "../../../cluster/placement/executors.ts";
import { memberName } from "../../../cluster/placement/member.ts";
import type { Member, ReplicaSet } from "../../../cluster/placement/topology.ts";
import { mayBeRead, NoReplicaFailure } from "../../../cluster/quorum/quorum.ts";
import { expiryOf, REQUEST_KIND } from "../../../cluster/ring-api.ts";
import { hasReceipt, RECEIPT_BYTES } from "../claims/receipts.ts";
import type { RingContext } from "../ring-context.ts";
import {
  allRefuse,
  HeldElsewhere,
  noAnswer,
  notHere,
  outcomeUnknown,
  saidByServer,
  tooLate,
} from "../ring-error.ts";
import { loadingOf } from "./elsewhere.ts";
import {
  type ExecuteRequest,
  encodeExecute,
  MAX_RELAYS,
  type RequestId,
} from "./execute-request.ts";
import type { ReplicaCommand } from "./own-copy.ts";
import { RecentExecutors } from "./recent-executors.ts";

/** A request that changes nothing. */
type ReadRequest = Extract<ExecuteRequest, { readonly kind: "read" | "readRuns" | "versions" }>;
/** A request that writes. UnnamedWrite is such a request before it has an ID. */
type WriteRequest = Extract<ExecuteRequest, { readonly id: RequestId }>;
export type UnnamedWrite = WriteRequest extends infer Each
  ? Each extends WriteRequest
    ? Omit<Each, "id">
    : never
  : never;

export interface ReadOptions {
  /** The member to ask before all others. */
  readonly first?: Member | undefined;
  /** The reason why this node could not run the read itself. */
  readonly refusal?: Error | undefined;
  /** Runs the read on this node. If set, this node takes its turn among the replicas. */
  readonly here?: (() => Promise<Uint8Array>) | undefined;
}

/** The member that a write is sent to. */
interface Target {
  readonly executor: Member;
  /** The replicas of the keys. Omitted for a relayed write. */
  readonly set?: ReplicaSet;
  readonly confirm?: Confirm | undefined;
}

/** Called before each attempt of a write that has not run. Throws or rejects to give the write up. */
type Confirm = () => Promise<void> | undefined;

/** Returns true if no other member can take over, so that a write waits until its deadline. */
const isSole = ({ set }: Target): boolean => set?.local.length === 1;

/** The interval at which a lost link is checked, in ms. */
const LINK_PAUSE_MS = 50;

/**
 * How long a write waits for a lost link, in ms. A live member reconnects within about 300 ms, and
 * the clients of a killed executor wait this long.
 */
const RECONNECT_MS = 650;

/**
 * How long an executor may take to start a quorum write before it must ask for the write again, in
 * ms. This is less than RECONNECT_MS, so it does not delay the error for a killed executor.
 */
const START_WITHIN_MS = 600;

/** How often slow scripts renew the timeout of a write, and of the wait for each of its responses. */
const MAX_SLOW_SCRIPTS = 3;

/** Allows for clocks and timers that count whole milliseconds. */
const ROUNDING_MS = 2;

/** How often a write is offered to the holder of a claim before this node gives up. */
const RELAY_ATTEMPTS = 3;

const STAMP_BYTES = 8;

export class Forwarding {
  readonly recent: RecentExecutors;
  readonly #context: RingContext;
  #writes = 0n;

  constructor(context: RingContext) {
    this.#context = context;
    this.recent = new RecentExecutors(context);
  }

  /**
   * Asks the replicas in the order of #readOrder() until one answers. A replica that is slow may
   * have stopped, so the next one is asked as well after a delay. `deadline` is a
   * Runtime.monotonic() time. Throws QuorumFailure if no replica can answer, NO_ANSWER at the
   * deadline, and the replica's own errors.
   */
  read(
    request: ReadRequest,
    set: ReplicaSet,
    deadline: number,
    { first, refusal, here }: ReadOptions = {},
  ): Promise<Uint8Array> {
    const { port, runtime } = this.#context;
    let body: Uint8Array | undefined;
    const ask = (member: Member): Promise<Uint8Array> => {
      if (member === port.topology.self) return here!();
      body ??= encodeExecute(request);
      return this.#ask(member, body, deadline);
    };
    const waitMs = this.#context.waitMs();
    const others = this.#readOrder(set, here !== undefined).filter((member) => member !== first);
    const left = first === undefined ? others : [first, ...others];
    const mayAnswer = (member: Member) =>
      request.options.level !== "DC_ONE" || !port.incomplete?.avoids(member, set);
    return new Promise((resolve, reject) => {
      let waiting = 0;
      let says = refusal && saidByServer(refusal);
      let next: Timer | undefined;
      let isOver = false;
      const end = (): void => {
        isOver = true;
        next?.cancel();
      };
      const askNext = (): void => {
        next?.cancel();
        if (isOver) return;
        const member = left.find(mayAnswer);
        if (member === undefined) {
          if (waiting === 0) reject(this.#nobodyAnswers(request, set, says));
          // An incomplete replica may answer once the others count as unavailable.
          else if (left.length > 0) next = runtime.after(LINK_PAUSE_MS, askNext);
          return;
        }
        left.splice(left.indexOf(member), 1);
        waiting++;
        next = runtime.after(waitMs, askNext);
        ask(member).then(
          (reply) => {
            end();
            resolve(reply);
          },
          (error: unknown) => {
            waiting--;
            if (isSilent(error)) {
              says ??= saidByServer(error);
              return askNext();
            }
            // This node's own attempt may still end with the more precise error about the quorum.
            if (waiting > 0 && error instanceof RingletError && error.code === "NO_ANSWER") return;
            end();
            reject(error);
          },
        );
      };
      askNext();
    });
  }

  /**
   * Returns the error for a request that no replica has run. `says` is a backend's error text. By
   * default it is that of a backend which is loading, because a replica that cannot use its backend
   * yet does not report this in its answer.
   */
  #nobodyAnswers(
    { options }: Pick<ExecuteRequest, "options">,
    set: ReplicaSet,
    says = loadingOf(this.#context.port, set),
  ): RingletError {
    if (says !== undefined) return allRefuse(says);
    return new NoReplicaFailure(set, options.level, this.#context.port.topology);
  }

  /**
   * Sends a read to one replica. Throws NO_ANSWER at the deadline, and the errors of request() and
   * of the replica.
   */
  async #ask(member: Member, body: Uint8Array, deadline: number): Promise<Uint8Array> {
    const { port, runtime, requestTimeoutMs } = this.#context;
    const leftMs = expiryOf(port, deadline) - runtime.monotonic();
    try {
      if (leftMs <= 0) throw noAnswer(requestTimeoutMs(), port);
      return await port.request(member, REQUEST_KIND.execute, body, leftMs);
    } catch (error) {
      throw codeOf(error) === "DEADLINE" ? noAnswer(requestTimeoutMs(), port) : error;
    }
  }

  /**
   * Runs a write at most once at its executor, through `here` if that is this node. Throws
   * QuorumFailure if no replica is available, OUTCOME_UNKNOWN if the write was sent and its outcome
   * is not known by the deadline, and the executor's own errors. If `keys` is omitted, the write
   * may touch any key. `refusal` is the error with which this node has already refused the write.
   */
  async write(
    request: UnnamedWrite,
    {
      set,
      keys,
      deadline,
      confirm,
    }: Pick<ReplicaCommand, "set" | "deadline"> &
      Partial<Pick<ReplicaCommand, "keys">> &
      Pick<Target, "confirm">,
    here: () => Promise<Uint8Array>,
    refusal?: Error,
  ): Promise<Uint8Array> {
    const { port, own } = this.#context;
    const refused = new Set<Member>(refusal === undefined ? [] : [port.topology.self]);
    let says = refusal && saidByServer(refusal);
    for (;;) {
      const confirmed = confirm?.();
      if (confirmed !== undefined) await confirmed;
      const executor = this.executorOf(set, refused);
      if (executor === undefined) throw this.#nobodyAnswers(request, set, says);
      // There is no time to wait for the next executor, so sending would leave the outcome unknown.
      if (refused.size > 0 && this.#hasExpired(deadline)) throw tooLate();
      try {
        if (executor === port.topology.self) return await this.hereOrRelay(request, deadline, here);
        const held = port.responsiveness?.hold(executor, expiryOf(port, deadline));
        if (held !== undefined) {
          const run = port.runIdOf(executor);
          await held;
          if (isSole({ executor, set }) && run !== undefined)
            await this.#linkBack({ executor, set }, run, deadline);
          if (this.#hasExpired(deadline)) throw this.#nobodyAnswers(request, set, says);
          // The executor may have failed or resigned in the meantime.
          continue;
        }
        // The client's earlier writes must have reached the executor before this one runs.
        const answered = own.answered?.(executor, keys);
        if (answered !== undefined) await answered;
        const sent = this.#askingForStamp(request, set);
        const response = await this.#send({ executor, set, confirm }, sent, deadline);
        this.recent.note(set, executor);
        return response;
      } catch (error) {
        if (!WAS_NOT_RUN.has(codeOf(error))) throw error;
        says ??= saidByServer(error as Error);
        refused.add(executor);
      }
    }
  }

  /**
   * Runs a write on this node. If another member holds the claim, passes the write on to that
   * member, or to a replica that can reach it. Throws NOT_HERE if nothing was done.
   */
  async hereOrRelay(
    request: UnnamedWrite,
    deadline: number,
    here: () => Promise<Uint8Array>,
  ): Promise<Uint8Array> {
    const relays = (request.options.relays ?? 0) + 1;
    for (let attempt = 1; ; attempt++) {
      let held: HeldElsewhere;
      try {
        return await here();
      } catch (error) {
        if (!(error instanceof HeldElsewhere) || relays > MAX_RELAYS) throw error;
        held = error;
      }
      try {
        const options = { ...request.options, relays };
        const { responsiveness, claims } = this.#context.port;
        await responsiveness?.hold(held.via, expiryOf(this.#context.port, deadline));
        if (this.#hasExpired(deadline)) throw held;
        if (claims?.hasResigned(held.via)) throw notHere("the executor is shutting down");
        const relayed = { ...request, options };
        const response = await this.#send({ executor: held.via }, relayed, deadline);
        this.recent.relayedAt = this.#context.runtime.monotonic();
        return response;
      } catch (error) {
        // The holder may have given up its claim in the meantime.
        if (!WAS_NOT_RUN.has(codeOf(error))) throw error;
        if (attempt === RELAY_ATTEMPTS) throw held;
      }
    }
  }

  /**
   * Returns the member that this node chooses as the executor of a set: the first replica in the
   * order that serves reads, is complete, and whose backend accepts commands. If there is none, returns
   * the first that might. Returns undefined if all reachable replicas are silent or in `refused`. A sole
   * replica is returned even if it is silent.
   */
  executorOf(set: ReplicaSet, refused?: ReadonlySet<Member>): Member | undefined {
    const { local } = set;
    const { port } = this.#context;
    const order = port.claims?.isOn ? executorOrder(local, port) : local;
    const left = order.filter(
      (member) =>
        !refused?.has(member) &&
        mayBeRead(port, member) &&
        (local.length === 1 || !port.responsiveness?.isSilent(member)),
    );
    const readable = left.filter((member) => port.isReadable(member));
    const isFit = (member: Member) =>
      port.troubleOf?.(member) === undefined &&
      !port.claims?.hasResigned(member) &&
      !port.incomplete?.avoids(member, set);
    return readable.find(isFit) ?? readable[0] ?? left[0];
  }

  /**
   * Asks for the executor's stamp if this node is not a replica, and so never receives the write.
   * The client's next SET or DEL could otherwise get an older stamp and have no effect. A quorum
   * would reject such a stamp, but at DC_ONE a lagging replica acknowledges it.
   */
  #askingForStamp(request: UnnamedWrite, { local }: ReplicaSet): UnnamedWrite {
    const { port, store } = this.#context;
    const wantsStamp =
      request.options.level === "DC_ONE" &&
      store.ringFormat >= RING_FORMAT.jsonAndSearch &&
      !local.includes(port.topology.self);
    return wantsStamp ? { ...request, options: { ...request.options, wantsStamp } } : request;
  }

  /**
   * Sends a write to its executor. A quorum write must not start after its client has got an error,
   * or it could replace the client's next write. It therefore has a time limit, and is sent again if
   * the executor was merely busy, for example with a slow script.
   */
  async #send(to: Target, request: UnnamedWrite, deadline: number): Promise<Uint8Array> {
    const { port, runtime, store, requestTimeoutMs } = this.#context;
    const { level, startBy } = request.options;
    if (level === "DC_ONE" || !store.ordersWrites) return this.#deliver(to, request, deadline);
    // A relayed write keeps the limit of the client's member.
    if (startBy !== undefined) {
      return this.#sendWithin(startBy - runtime.now(), to, request, deadline);
    }
    let until = deadline;
    const wasSlow = port.isSlow?.(to.executor);
    // The short limit speeds up a failover, but a slow link would use it up.
    const areAllSlow = (port.slowMembers?.commonRttMs ?? 0) > 0;
    const isPatient = wasSlow || areAllSlow || port.isSlow?.(port.topology.self);
    let limitMs = isPatient ? Number.POSITIVE_INFINITY : START_WITHIN_MS;
    for (let scripts = 0; ;) {
      until = Math.max(until, expiryOf(port, deadline));
      const withinMs = Math.min(limitMs, until - runtime.monotonic());
      try {
        return await this.#sendWithin(withinMs, to, request, until);
      } catch (error) {
        // A long command has delayed the write, which has not run.
        const wasLate = codeOf(error) === "TOO_LATE" || codeOf(error) === "AFTER_SLOW_SCRIPT";
        if (wasLate && expiryOf(port, deadline) > until) continue;
        if (codeOf(error) === "AFTER_SLOW_SCRIPT" && ++scripts <= MAX_SLOW_SCRIPTS) {
          // With only the rest of the timeout, the next slow script would leave the outcome unknown.
          until = runtime.monotonic() + requestTimeoutMs();
          continue;
        }
        if (codeOf(error) !== "TOO_LATE" || runtime.monotonic() >= until) throw error;
      }
      if (!wasSlow && to.set && hasSuccessor(port, to.set, to.executor))
        throw notHere("the executor is slow");
      if (limitMs !== START_WITHIN_MS) break;
      limitMs = Number.POSITIVE_INFINITY;
    }
    // The deadline has not passed, so the executor's clock has jumped since it was last measured.
    return this.#deliver(to, request, until);
  }

  /** Sends a write that must start within `withinMs`. Throws OUTCOME_UNKNOWN only after that time. */
  async #sendWithin(
    withinMs: number,
    to: Target,
    request: UnnamedWrite,
    deadline: number,
  ): Promise<Uint8Array> {
    const { port, runtime } = this.#context;
    const confirmed = to.confirm?.();
    if (confirmed !== undefined) await confirmed;
    const endsAt = runtime.monotonic() + withinMs;
    const executorNow = runtime.now() + (port.clockOffsetOf?.(to.executor) ?? 0);
    const startBy = Math.floor(executorNow + withinMs) - ROUNDING_MS;
    try {
      const options = { ...request.options, startBy };
      return await this.#deliver(to, { ...request, options }, deadline);
    } catch (error) {
      const leftMs = endsAt - runtime.monotonic();
      if (codeOf(error) === "OUTCOME_UNKNOWN" && leftMs > 0) await this.#pause(leftMs);
      throw error;
    }
  }

  #hasExpired(deadline: number): boolean {
    const { port, runtime } = this.#context;
    return runtime.monotonic() >= expiryOf(port, deadline);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#context.runtime.after(ms, resolve);
    });
  }

  /**
   * Sends a write. If the link is lost, a receipt cannot be confirmed, or scripts or a long removal
   * delay the response beyond the deadline, sends it again to the same process, which runs it at most
   * once.
   */
  async #deliver(to: Target, request: UnnamedWrite, deadline: number): Promise<Uint8Array> {
    const { port, runtime, store, requestTimeoutMs } = this.#context;
    const { executor } = to;
    if (!isSole(to) && port.responsiveness?.isSilent(executor))
      throw notHere("the executor does not respond");
    let id: RequestId = {
      counter: ++this.#writes,
      epoch: port.runId,
      executorEpoch: port.runIdOf(executor) ?? "",
      isRetry: false,
    };
    let until = deadline;
    for (let renewals = 0; ;) {
      const sentAt = runtime.monotonic();
      const left = Math.max(expiryOf(port, until) - sentAt, 0);
      // A spread that adds a field is several times slower.
      const body = encodeExecute(Object.assign({}, request, { id }));
      try {
        const response = await this.#requestUnlessSilent(to, body, left);
        if (request.options.wantsStamp) {
          store.kernel.hostObserve(new FieldReader(response).u64());
          return response.subarray(STAMP_BYTES);
        }
        if (request.kind !== "writeRuns" || !hasReceipt(response)) return response;
        if (await port.claims!.receipts.confirm(response)) return response.subarray(RECEIPT_BYTES);
      } catch (error) {
        const code = codeOf(error);
        if (code === "DEADLINE") {
          const isRenewed =
            this.#ranRemovalSince(to, sentAt) ||
            (this.#ranScriptsSince(to, sentAt) && ++renewals <= MAX_SLOW_SCRIPTS);
          if (isRenewed) {
            until = runtime.monotonic() + requestTimeoutMs();
            id = { ...id, isRetry: true };
            continue;
          }
          const why = `the executor has not answered within ${requestTimeoutMs()} ms`;
          throw outcomeUnknown(this.#context.port.withBadLinks?.(why) ?? why);
        }
        if (id.isRetry && code === "LINK_BUSY") {
          throw outcomeUnknown(
            `the executor, ${memberName(executor)}, accepts no more requests now`,
          );
        }
        const mayHaveArrived = id.isRetry && code === "LINK_DOWN";
        if (code !== "LINK_LOST" && !mayHaveArrived) throw error;
      }
      id = { ...id, isRetry: true };
      if (!(await this.#linkBack(to, id.executorEpoch, until))) {
        throw outcomeUnknown(`the connection to the executor, ${memberName(executor)}, was lost`);
      }
    }
  }

  /** Returns true if the executor, or a replica that it may have relayed to, has run scripts. */
  #ranScriptsSince({ executor, set }: Target, time: number): boolean {
    const { responsiveness } = this.#context.port;
    return (set?.local ?? [executor]).some((member) => responsiveness?.wasBusySince(member, time));
  }

  /** Like #ranScriptsSince(), for long removals. */
  #ranRemovalSince({ executor, set }: Target, time: number): boolean {
    const removals = this.#context.port.claims?.removals;
    return (set?.local ?? [executor]).some((member) => removals?.hasProgressedSince(member, time));
  }

  /** Sends an encoded write. Rejects with OUTCOME_UNKNOWN if a replaceable executor becomes silent. */
  #requestUnlessSilent(to: Target, body: Uint8Array, timeoutMs: number): Promise<Uint8Array> {
    const { port } = this.#context;
    const { responsiveness } = port;
    const { executor } = to;
    const response = port.request(executor, REQUEST_KIND.execute, body, timeoutMs);
    if (responsiveness === undefined) return response;
    return new Promise((resolve, reject) => {
      const unwatch = responsiveness.watch(executor, () => {
        if (isSole(to)) return;
        reject(outcomeUnknown(`the executor, ${memberName(executor)}, has stopped responding`));
      });
      response.then(resolve, reject).then(unwatch);
    });
  }

  /**
   * Resolves to true when the link to the same process of a member is back. Resolves to false if
   * that does not happen by the deadline, or within RECONNECT_MS if another replica can take over.
   */
  async #linkBack(to: Target, run: string, deadline: number): Promise<boolean> {
    const { port, runtime } = this.#context;
    // Count the pauses and not the time, so that a pause of this process does not use up the wait.
    for (let waitedMs = 0; ; waitedMs += LINK_PAUSE_MS) {
      const now = port.runIdOf(to.executor);
      if (now === run) return true;
      const isLate =
        (waitedMs >= RECONNECT_MS && !isSole(to)) || runtime.monotonic() + LINK_PAUSE_MS > deadline;
      if (now !== undefined || isLate) return false;
      await this.#pause(LINK_PAUSE_MS);
    }
  }

  /**
   * Returns the replicas in the order in which they are asked to read. After the switch the executor
   * comes first, because it has the client's forwarded writes before the other replicas do. Before
   * the switch, the replica in this node's rack comes first.
   */
  #readOrder({ local }: ReplicaSet, withSelf: boolean): Member[] {
    const { port } = this.#context;
    const { self } = port.topology;
    const byExecutor = port.claims?.isOn === true;
    const distance = (member: Member): number =>
      (port.isReadable(member) ? 0 : 16) +
      (port.isDoubted(member) ? 8 : 0) +
      (port.troubleOf?.(member) === undefined && !port.incomplete?.has(member) ? 0 : 4) +
      (!byExecutor && port.isSlow?.(member) ? 2 : 0) +
      (byExecutor || member.rack === self.rack ? 0 : 1);
    return (byExecutor ? executorOrder(local, port) : local)
      .filter((member) => member !== self || (withSelf && mayBeRead(port, self)))
      .sort((one, other) => distance(one) - distance(other));
  }
}

/** The error codes that mean that nothing was run. */
const WAS_NOT_RUN: ReadonlySet<string> = new Set(["LINK_DOWN", "NOT_HERE"]);

/** Further error codes that mean that a replica cannot answer a read now. */
const MAY_BE_ASKED_ELSEWHERE: ReadonlySet<string> = new Set(["LINK_LOST", "LINK_BUSY"]);

/** Returns true if a replica cannot answer a read now, so that the next one should be asked. */
function isSilent(error: unknown): error is RingletError {
  if (!(error instanceof RingletError)) return false;
  return WAS_NOT_RUN.has(error.code) || MAY_BE_ASKED_ELSEWHERE.has(error.code);
}

function codeOf(error: unknown): string {
  if (error instanceof RingletError) return error.code;
  throw error;
}
