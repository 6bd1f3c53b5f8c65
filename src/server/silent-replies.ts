// CLIENT REPLY OFF and SKIP: commands run, and their replies are dropped.

import type { RespWriter } from "../codec/resp-writer.ts";
import type { LaterReply } from "../engine/kernel-driver.ts";
import type { ClientState } from "./client-state.ts";

/** Runs a command of a session that has asked for no reply. `perform` runs it, and writes to `reply`. */
export function silently(
  session: ClientState,
  reply: RespWriter,
  perform: () => LaterReply | undefined,
): LaterReply | undefined {
  const before = reply.length;
  if (session.replies === "skip-next") session.replies = "skip";
  const later = perform();
  // CLIENT REPLY ON is answered.
  if (session.replies === "on") return later;
  if (session.replies === "skip") {
    session.replies = "on";
    session.setHostOnly("replies", false);
  }
  // What confirms a subscription is no reply, in either protocol.
  const first = reply.length > before ? reply.view()[before] : undefined;
  if (first === PUSH || (first === ARRAY && session.lastCommand.endsWith("subscribe")))
    return later;
  reply.truncate(before);
  return later?.then(({ rest }) => {
    rest?.abandon();
    return () => {};
  });
}

/** What a push of protocol 3 begins with, and what stands for one in protocol 2. */
const PUSH = 62;
const ARRAY = 42;
