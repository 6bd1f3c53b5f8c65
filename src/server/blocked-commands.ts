// Implements blocking commands such as BLPOP. A blocked command is run again whenever one of its
// keys may have data.

import { afterTimeout } from "../base/application-time.ts";
import type { Runtime, Timer } from "../base/runtime.ts";
import { RespWriter } from "../codec/resp-writer.ts";
import { idleSince } from "../commands/available.ts";
import type { CommandRow } from "../engine/command-table.ts";
import { encodeRequest, type LaterReply } from "../engine/kernel-driver.ts";
import type { Arguments } from "../store/arguments.ts";
import type { EmbeddedStore } from "../store/embedded-store.ts";
import type { KeyWait } from "../store/waits/key-waits.ts";
import type { WaitRequest } from "../store/waits/wait-request.ts";
import type { ClientState } from "./client-state.ts";
import type { ClientRegistry } from "./clients.ts";
import type { QueuedCommands } from "./queued-commands.ts";
import type { Statistics } from "./statistics.ts";
import { WaitingClient } from "./waiting.ts";

export interface BlockedCommandsParts {
  readonly store: EmbeddedStore;
  readonly clients: ClientRegistry;
  readonly runtime: Runtime;
  readonly isPaused: () => boolean;
  readonly queued: QueuedCommands;
  readonly statistics: Statistics;
}

/** The delay before a claim that is due, but may not run now, is tried again. */
const POSTPONE_MS = 10;

/** Runs a blocked command again. Returns true if it is still blocked. Never throws. */
export type RunAgain = (args: Arguments, reply: RespWriter) => boolean;

/**
 * Blocks a client on the keys of `waitRequest`. `args` are the command's original arguments. The
 * caller has counted the call, and this function counts its failure.
 */
export function block(
  { store, clients, runtime, isPaused, queued, statistics }: BlockedCommandsParts,
  session: ClientState,
  row: CommandRow,
  args: Arguments,
  waitRequest: WaitRequest,
  runAgain: RunAgain,
): LaterReply {
  const request = encodeRequest(waitRequest.args ?? args.views());
  session.onBlocked?.(waitRequest);
  let isCounted = false;
  const retry = () => {
    const reply = new RespWriter();
    reply.protocol = session.protocol;
    let waits = false;
    let isOnHost = false;
    queued.run(session, request, reply, (again, writer) => {
      isOnHost = true;
      waits = runAgain(again, writer);
      return undefined;
    });
    if (waits) {
      awaitIdleEntry();
      return false;
    }
    // The kernel counts the calls and the errors of every command that it runs.
    if (isOnHost) statistics.countFailure(row, reply.view());
    else statistics.uncountKernelCall(row.fullName, reply.view());
    isCounted = true;
    waiting.answer((later) => later.raw(reply.view()));
    return true;
  };
  // Probe the connection first, so that no element is popped for a client that is already gone.
  const { probePeer } = session.facts;
  let isProbing = false;
  const probeFirst = async () => {
    if (isProbing) return;
    isProbing = true;
    const isConnected = await probePeer!();
    isProbing = false;
    if (isConnected && !waiting.isAnswered) store.waits.resume(wait);
  };
  const wait: KeyWait = {
    database: session.database,
    keys: waitRequest.keys.map((index) => args.bytes(index)),
    type: waitRequest.type,
    mindsRemoval: waitRequest.mindsRemoval === true,
    retry,
    defer: probePeer && probeFirst,
  };
  // For XREADGROUP … CLAIM, a pending entry becomes idle without any write.
  let idleTimer: Timer | undefined;
  const awaitIdleEntry = () => {
    const { minIdleMs, type, group } = waitRequest;
    if (minIdleMs === undefined) return;
    idleTimer?.cancel();
    const { database, keys } = wait;
    let since = Infinity;
    for (const key of keys)
      since = Math.min(since, idleSince(store, { database, key, type, group }));
    if (since === Infinity) return;
    idleTimer = afterTimeout(runtime, Math.max(1, since + minIdleMs - store.now), claim);
  };
  const claim = (): void => {
    // The data must not change during CLIENT PAUSE, nor the time during a script.
    if (isPaused() || store.changes.isHeld) {
      idleTimer = runtime.after(POSTPONE_MS, claim);
      return;
    }
    store.setNow(runtime.now());
    store.waits.wake(wait);
  };
  const unwatch = store.waits.begin(wait);
  awaitIdleEntry();
  const waiting: WaitingClient = new WaitingClient({
    clients,
    runtime,
    id: session.facts.id,
    timeoutMs: waitRequest.timeoutMs,
    timedOut: (reply) => reply.nullArray(),
    ended() {
      idleTimer?.cancel();
      unwatch();
    },
  });
  return waiting.reply.then((write) => (reply) => {
    const before = reply.length;
    write(reply);
    if (!isCounted) statistics.countFailure(row, reply.view(), before);
  });
}
