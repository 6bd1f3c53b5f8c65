/**
 * Implements Node.ready(). It waits while waiting can help, makes the reason for a long wait
 * visible, and rejects when only an operator can make the node ready.
 */

import { afterFakeTime } from "../../base/application-time.ts";
import { RingletError } from "../../base/errors.ts";
import { formatHostPort } from "../../base/host-port.ts";
import { unlessAborted } from "../../base/unless-aborted.ts";
import {
  READY_OPTIONS,
  type ReadyOptions,
  readNumber,
  readOptions,
} from "../../client/call-options.ts";
import { HOW_TO_JOIN } from "../../cluster/membership/agreed-members.ts";
import type { HealthMonitor } from "../../health/monitor.ts";
import type { RingletNode } from "../../node-lifecycle/node.ts";
import type { Ring } from "../../ring/ring.ts";
import type { ServingState } from "../../server/serving-state.ts";
import type { StrictMember } from "../../strict/member.ts";
import { warnVisibly } from "./visible-warning.ts";

/** Options for Node.ready(). */
export interface NodeReadyOptions extends ReadyOptions {
  /**
   * The time to wait, in ms. After it, the call rejects with RingletError NOT_READY and the reason.
   * By default there is no timeout.
   */
  readonly timeoutMs?: number;
}

export interface ReadyParts {
  readonly node: RingletNode;
  readonly strict: StrictMember | undefined;
  readonly state: Pick<ServingState, "loading">;
  readonly health: HealthMonitor | undefined;
  /** Resolves when the node has closed. */
  readonly closed: Promise<unknown>;
}

/** The interval between checks of why the node is not ready, in ms. */
const CHECK_MS = 250;
/**
 * How long a wait lasts for reasons that no warning has named before it causes a warning, in ms.
 * This is longer than a normal start.
 */
const WARN_AFTER_MS = 5000;
/** How long the members must report a lost majority before it counts as permanent, in ms. */
const CONFIRM_MS = 1000;
/** The maximum number of unreachable members that a reason describes. */
const MAX_LISTED = 5;

/** Returns the ready() method of a node. */
export function readyMethod(parts: ReadyParts): (options?: NodeReadyOptions) => Promise<void> {
  const { node, strict, state, closed } = parts;
  const warned = new Set<string>();
  /** The functions that reject the pending calls. */
  const pending = new Set<(error: unknown) => void>();
  let isClosed = false;
  const closedError = () =>
    node.traps.failure ?? new RingletError("CLOSED", "the node was closed before it was ready");
  const rejectAll = () => {
    for (const reject of pending) reject(closedError());
  };
  node.traps.onTrap(rejectAll);
  void closed.then(() => {
    isClosed = true;
    rejectAll();
  });

  const whenReady = async () => {
    await node.ring?.whenReady();
    await strict?.whenReady();
    if (state.loading !== undefined && strict!.isReady) {
      await state.loading.ended;
      await strict!.whenReady();
    }
    if (node.traps.failure !== undefined) throw node.traps.failure;
    if (strict?.isReady === false) throw permanentFailure(parts) ?? closedError();
  };

  return async (options) => {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = readOptions(options, OPTIONS);
    if (node.traps.failure !== undefined) throw node.traps.failure;
    let reject: (error: unknown) => void = () => {};
    const promise = new Promise<void>((resolve, fail) => {
      reject = fail;
      whenReady().then(resolve, fail);
    });
    pending.add(reject);
    const startedAt = node.runtime.monotonic();
    let hadMajorityAt = startedAt;
    let explainedAt = startedAt;
    const check = (isLate: boolean) => {
      if (isClosed) return closedError();
      const now = node.runtime.monotonic();
      if (strict?.own.standstill.needsRecovery !== true) hadMajorityAt = now;
      if (now - hadMajorityAt >= CONFIRM_MS) return lostMajority(parts);
      const failure = permanentFailure(parts);
      if (failure !== undefined) return failure;
      const { kind, reason } = delayOf(parts);
      if (isLate || now - startedAt >= timeoutMs) {
        return new RingletError(
          "NOT_READY",
          `the node is not ready after ${timeoutMs} ms: ${reason}`,
        );
      }
      if (warned.has(kind)) explainedAt = now;
      else if (now - explainedAt >= WARN_AFTER_MS) {
        explainedAt = now;
        warned.add(kind);
        warnVisibly(node.log, "RINGLET_NOT_READY", `ready() is still waiting: ${reason}.`);
      }
      return undefined;
    };
    const timer = node.runtime.every(Math.min(CHECK_MS, Math.max(timeoutMs, 1)), () => {
      const error = check(false);
      if (error !== undefined) reject(error);
    });
    const fakeTimer = afterFakeTime(node.runtime, timeoutMs, () => reject(check(true)));
    try {
      await unlessAborted(promise, signal);
    } catch (error) {
      if (error === signal?.reason) explainAbort(error, delayOf(parts).reason);
      throw error;
    } finally {
      timer.cancel();
      fakeTimer?.cancel();
      pending.delete(reject);
    }
  };
}

const OPTIONS = { ...READY_OPTIONS, timeoutMs: readNumber };

const lostMajority = ({ strict }: ReadyParts): RingletError =>
  new RingletError(
    "STRICT_NO_MAJORITY",
    `the node cannot become ready: ${strict?.unavailableReason}`,
  );

/** Returns the error for a node that cannot become ready without an operator, if this is one. */
function permanentFailure({ node, strict, state }: ReadyParts): RingletError | undefined {
  if (node.ring?.keeper.isOut === true) {
    return new RingletError("LEFT_CLUSTER", `the node has left the cluster: ${HOW_TO_JOIN}`);
  }
  const lacksDescriptors = strict?.own.diskError?.code === "TOO_MANY_OPEN_FILES";
  const failure = lacksDescriptors ? undefined : strict?.own.failure;
  return failure === undefined ? state.loading?.error : new RingletError("STRICT_FAILED", failure);
}

/** Returns why the node is not ready yet. A node warns once for each kind of reason. */
function delayOf({ node, health }: ReadyParts): { kind: string; reason: string } {
  const reason = health?.whyNotReady() ?? "the node is starting";
  const unreachable = node.ring && !node.ring.isFounding ? unreachableIn(node.ring) : undefined;
  const isRefused = /refused (this node|the peer)/i.test(unreachable ?? "");
  const kind = isRefused ? "refused" : (health?.applying[0]?.code ?? "");
  return { kind, reason: [reason, unreachable].filter(Boolean).join(". ") };
}

/** Describes the members without a link and what to do. Returns undefined if there are none. */
function unreachableIn(ring: Ring): string | undefined {
  const down = ring.peers.filter(({ member }) => !ring.isUp(member));
  if (down.length === 0) return undefined;
  const listed = down.slice(0, MAX_LISTED).map(({ member, lastReason }) => {
    const why = lastReason.replace(/\.$/, "") || "no answer yet";
    return `${formatHostPort(member.address)} (${why})`;
  });
  const more = down.length > MAX_LISTED ? ` and ${down.length - MAX_LISTED} more` : "";
  return `It is not connected to ${listed.join(", ")}${more}. Check that these members are running and reachable, and that all members have the same cluster secret and cluster options`;
}

/**
 * Adds the reason for the wait to the generic error of an aborted signal. The error object stays
 * the same, because callers compare it with `signal.reason`. An application's own reason is left
 * unchanged.
 */
function explainAbort(error: unknown, reason: string): void {
  if (!(error instanceof DOMException) || Object.hasOwn(error, "message")) return;
  const { message, stack } = error;
  const explained = `${message.replace(/\.$/, "")}. The Ringlet node was not ready: ${reason}`;
  Reflect.defineProperty(error, "message", { value: explained, configurable: true });
  Reflect.set(
    error,
    "stack",
    stack?.replace(message, () => explained),
  );
}
