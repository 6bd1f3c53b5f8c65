// Waits for the writes that this member's clients started before CLIENT PAUSE. Such a write may
// still be on its way to another member, or to a Raft log.

import { sleep } from "../../base/sleep.ts";
import type { ClientState } from "../client-state.ts";
import { DeferredCommand } from "../latency/deferred-command.ts";
import type { CommandHost } from "../session-command.ts";

const POLL_MS = 2;

/** Resolves to false if a write is still running after `timeoutMs`. */
export async function untilWritesFinish(host: CommandHost, timeoutMs: number): Promise<boolean> {
  const { clients, pause, runtime } = host;
  const deadline = runtime.monotonic() + timeoutMs;
  let running = [...clients].map(({ session }) => ({ session, first: session.awaited }));
  for (;;) {
    running = running.filter(({ session, first }) => mayBeWriting(host, session, first));
    if (running.length === 0 || pause.mode === undefined) return true;
    if (runtime.monotonic() >= deadline) return false;
    await sleep(runtime, POLL_MS);
  }
}

/** `first` is what the client awaited at the start. The pause has admitted every later command. */
function mayBeWriting(
  { clients, ring, wholeServer }: CommandHost,
  session: ClientState,
  first: ClientState["awaited"],
): boolean {
  const { id, awaited, kernelConnection } = session;
  if (clients.get(id)?.awaitsReply !== true) return false;
  if (ring?.ring.replies.isGated(kernelConnection)) return true;
  if (clients.isWaiting(id) || wholeServer?.deferred.waiting.has(session)) return false;
  // The fast paths do not record whether their commands write.
  return !(awaited instanceof DeferredCommand) || (awaited === first && awaited.mayWrite);
}
