// Implements CLIENT REPLY OFF and SKIP, which run commands but discard their replies.

import type { RespWriter } from "../codec/resp-writer.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { ClientState } from "./client-state.ts";

/** Runs a command with `perform`, and discards the reply that it writes. */
export function silently(
  session: ClientState,
  reply: RespWriter,
  perform: () => LaterReply | undefined,
): LaterReply | undefined {
  const before = reply.length;
  if (session.replies === "skip-next") session.replies = "skip";
  const later = perform();
  // CLIENT REPLY ON gets a reply.
  if (session.replies === "on") return later;
  if (session.replies === "skip") {
    session.replies = "on";
    session.setHostOnly("replies", false);
  }
  // Subscription confirmations do not count as replies, in either protocol.
  const first = reply.length > before ? reply.view()[before] : undefined;
  if (first === PUSH || (first === ARRAY && session.lastCommand.endsWith("subscribe")))
    return later;
  reply.truncate(before);
  return later?.then(({ rest }) => {
    rest?.abandon();
    return () => {};
  });
}

/** The first byte of a RESP3 push, and of the array that represents a push in RESP2. */
const PUSH = 62;
const ARRAY = 42;
