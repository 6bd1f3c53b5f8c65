// Has another node run a command: the nearest replica that answers for a read, the executor of its
// keys for a write.

import { RingletError } from "../../base/errors.ts";
import type { Timer } from "../../base/runtime.ts";
import { memberName } from "../placement/member.ts";
import type { Member, ReplicaSet } from "../placement/topology.ts";
import { neededReplicas } from "../quorum/levels.ts";
import { mayBeRead, QuorumFailure } from "../quorum/quorum.ts";
import { REQUEST_KIND } from "../ring-api.ts";
import { loadingOf } from "./elsewhere.ts";
import { type ExecuteRequest, encodeExecute, type RequestId } from "./execute-request.ts";
import type { ReplicaCommand } from "./own-copy.ts";
import type { RingContext } from "./ring-context.ts";
import { allRefuse, noAnswer, outcomeUnknown, saidByServer } from "./ring-error.ts";

/** A request that changes nothing. */
type ReadRequest = Extract<ExecuteRequest, { readonly kind: "read" | "versions" }>;
/** A request that changes something, before it has its name. */
type WriteRequest = Extract<ExecuteRequest, { readonly id: RequestId }>;
export type UnnamedWrite = WriteRequest extends infer Each
  ? Each extends WriteRequest
    ? Omit<Each, "id">
    : never
  : never;

/** How long to wait before looking again whether a link is back, in ms. */
const LINK_PAUSE_MS = 50;

export class Forwarding {
  readonly #context: RingContext;
  #writes = 0n;

  constructor(context: RingContext) {
    this.#context = context;
  }

  /**
   * Asks the replicas, those that are known to answer reads and those of this node's rack first,
   * until one has answered; one that keeps a read waiting may be stopped, so the next one is asked
   * too. Throws QuorumFailure when none can, NO_ANSWER at the deadline, in ms of
   * Runtime.monotonic(), and what the replica throws. `first`: who is asked before all others;
   * `refusal`: why this node could not do it itself.
   */
  read(
    request: ReadRequest,
    set: ReplicaSet,
    deadline: number,
    {
      first,
      refusal,
    }: { readonly first?: Member | undefined; readonly refusal?: Error | undefined } = {},
  ): Promise<Uint8Array> {
    const { runtime } = this.#context;
    const body = encodeExecute(request);
    const waitMs = this.#context.waitMs();
    const others = this.#byNearness(set).filter((member) => member !== first);
    const left = first === undefined ? others : [first, ...others];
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
        const member = isOver ? undefined : left.shift();
        if (member === undefined) {
          if (waiting === 0) reject(this.#nobodyAnswers(request, set, says));
          return;
        }
        waiting++;
        next = runtime.after(waitMs, askNext);
        this.#ask(member, body, deadline).then(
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
            end();
            reject(error);
          },
        );
      };
      askNext();
    });
  }

  /**
   * Why no replica has done it: what a server `says`, or that one loads, which a replica does not
   * tell that cannot use it yet.
   */
  #nobodyAnswers(
    { options }: Pick<ExecuteRequest, "options">,
    set: ReplicaSet,
    says = loadingOf(this.#context.port, set),
  ): RingletError {
    if (says !== undefined) return allRefuse(says);
    const n = set.local.length;
    return new QuorumFailure(0, neededReplicas(options.level, n), n, false);
  }

  /**
   * Asks one replica to read. Throws NO_ANSWER at the deadline, and what request() and the replica
   * throw.
   */
  async #ask(member: Member, body: Uint8Array, deadline: number): Promise<Uint8Array> {
    const { port, runtime, requestTimeoutMs } = this.#context;
    const leftMs = deadline - runtime.monotonic();
    try {
      if (leftMs <= 0) throw noAnswer(requestTimeoutMs());
      return await port.request(member, REQUEST_KIND.execute, body, leftMs);
    } catch (error) {
      throw codeOf(error) === "DEADLINE" ? noAnswer(requestTimeoutMs()) : error;
    }
  }

  /**
   * Has the executor run a write, once: `here` when that is this node. Throws QuorumFailure when no
   * replica is available, OUTCOME_UNKNOWN when it was sent and it cannot be found out by the
   * deadline whether it was run, and what the executor throws. `keys`: all, where they are left
   * out; `refusal`: why this node could not do it already.
   */
  async write(
    request: UnnamedWrite,
    {
      set,
      keys,
      deadline,
    }: Pick<ReplicaCommand, "set" | "deadline"> & Partial<Pick<ReplicaCommand, "keys">>,
    here: () => Promise<Uint8Array>,
    refusal?: Error,
  ): Promise<Uint8Array> {
    const { port, own } = this.#context;
    const counter = ++this.#writes;
    const refused = new Set<Member>(refusal === undefined ? [] : [port.topology.self]);
    let says = refusal && saidByServer(refusal);
    for (;;) {
      const executor = this.#executorOf(set, refused);
      if (executor === undefined) throw this.#nobodyAnswers(request, set, says);
      if (executor === port.topology.self) {
        try {
          return await here();
        } catch (error) {
          if (codeOf(error) !== "NOT_HERE") throw error;
          says ??= saidByServer(error as Error);
          refused.add(executor);
          continue;
        }
      }
      // What a client has written here before must be there when this runs.
      const answered = own.answered?.(executor, keys);
      if (answered !== undefined) await answered;
      const id: RequestId = {
        counter,
        epoch: port.runId,
        executorEpoch: port.runIdOf(executor) ?? "",
        isRetry: false,
      };
      try {
        return await this.#send(executor, { ...request, id }, deadline);
      } catch (error) {
        if (!WAS_NOT_RUN.has(codeOf(error))) throw error;
        says ??= saidByServer(error as Error);
        refused.add(executor);
      }
    }
  }

  /**
   * The replica that runs what depends on what is there: the first of the fixed order that answers
   * reads and whose server refuses nothing, as far as this node knows; where it knows of none, the
   * first that may. Undefined: all that can be reached are among `refused`.
   */
  #executorOf({ local }: ReplicaSet, refused: ReadonlySet<Member>): Member | undefined {
    const { port } = this.#context;
    const left = local.filter((member) => !refused.has(member) && mayBeRead(port, member));
    const readable = left.filter((member) => port.isReadable(member));
    return (
      readable.find((member) => port.troubleOf?.(member) === undefined) ?? readable[0] ?? left[0]
    );
  }

  /**
   * Sends a write to its executor, and again to the same run of it when the link is lost in
   * between.
   */
  async #send(executor: Member, request: WriteRequest, deadline: number): Promise<Uint8Array> {
    const { port, runtime, requestTimeoutMs } = this.#context;
    let { id } = request;
    for (;;) {
      const left = deadline - runtime.monotonic();
      const body = encodeExecute({ ...request, id });
      try {
        return await port.request(executor, REQUEST_KIND.execute, body, Math.max(left, 0));
      } catch (error) {
        const code = codeOf(error);
        if (code === "DEADLINE") {
          throw outcomeUnknown(`the executor has not answered within ${requestTimeoutMs()} ms`);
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
      await this.#linkBack(executor, id.executorEpoch, deadline);
    }
  }

  /**
   * Resolves when there is a link to the same run of a member again; throws OUTCOME_UNKNOWN when
   * there will not be in time.
   */
  async #linkBack(member: Member, run: string, deadline: number): Promise<void> {
    const { port, runtime } = this.#context;
    for (;;) {
      const now = port.runIdOf(member);
      if (now === run) return;
      if (now !== undefined || runtime.monotonic() + LINK_PAUSE_MS > deadline) {
        throw outcomeUnknown(`the connection to the executor, ${memberName(member)}, was lost`);
      }
      await new Promise<void>((resolve) => {
        runtime.after(LINK_PAUSE_MS, resolve);
      });
    }
  }

  /** The other replicas, in the order in which they are asked to read. */
  #byNearness({ local }: ReplicaSet): Member[] {
    const { port } = this.#context;
    const { self } = port.topology;
    const distance = (member: Member): number =>
      (port.isReadable(member) ? 0 : 8) +
      (port.isDoubted(member) ? 4 : 0) +
      (port.troubleOf?.(member) === undefined ? 0 : 2) +
      (member.rack === self.rack ? 0 : 1);
    return local
      .filter((member) => member !== self)
      .sort((one, other) => distance(one) - distance(other));
  }
}

/** Codes of errors that say that nothing was run. */
const WAS_NOT_RUN: ReadonlySet<string> = new Set(["LINK_DOWN", "NOT_HERE"]);

/** Of a read: codes of errors that say that this replica cannot answer now. */
const MAY_BE_ASKED_ELSEWHERE: ReadonlySet<string> = new Set(["LINK_LOST", "LINK_BUSY"]);

/**
 * Whether a replica that was asked to read cannot answer now: nothing is changed by asking the next
 * one.
 */
function isSilent(error: unknown): error is RingletError {
  if (!(error instanceof RingletError)) return false;
  return WAS_NOT_RUN.has(error.code) || MAY_BE_ASKED_ELSEWHERE.has(error.code);
}

function codeOf(error: unknown): string {
  if (error instanceof RingletError) return error.code;
  throw error;
}
