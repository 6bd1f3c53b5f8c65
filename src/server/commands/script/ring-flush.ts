// SCRIPT FLUSH in a ring. A script runs at the owner of its keys, which remembers it too. So every
// member must forget its scripts, or EVALSHA would still find them there.
//
//   REQUEST_KIND.flushScripts   empty   answer: empty

import { REQUEST_KIND } from "../../../ring/ring-api.ts";
import { readFlushMode } from "../../../scripts/flush-mode.ts";
import type { CommandHost, SessionCommand } from "../../session-command.ts";
import { scriptLogOf } from "./family.ts";

const NOTHING = new Uint8Array(0);

/** Has this member forget its scripts when another member receives SCRIPT FLUSH. */
export function serveFlushRequests(host: CommandHost): void {
  host.ring?.ring.onRequest(REQUEST_KIND.flushScripts, () => {
    host.scripts?.flush();
    return NOTHING;
  });
}

/** Extends SCRIPT FLUSH to all members that are up. The reply waits for them, except in MULTI. */
export const withRingFlush =
  (run: SessionCommand["run"]): SessionCommand["run"] =>
  (call) => {
    const { host, args, inTransaction } = call;
    const isValid = args.length <= 3 && readFlushMode(args);
    if (host.ring === undefined || !isValid || inTransaction) {
      const later = run(call);
      if (isValid) void flushRing(host);
      return later;
    }
    const flushed = flushRing(host);
    // Strict databases have scripts of their own, and their reply is the client's.
    const later = scriptLogOf(call) === undefined ? undefined : run(call);
    return Promise.all([later, flushed]).then(([write]) => write ?? ((reply) => reply.ok()));
  };

/** Never rejects. A member that is down, or of an earlier release, keeps its scripts. */
async function flushRing({ ring: clients, scripts, settings }: CommandHost): Promise<void> {
  if (clients === undefined) return;
  scripts?.flush();
  const { ring } = clients;
  const { self, members } = ring.topology;
  const others = members.filter(
    (member) => member !== self && ring.isUp(member) && ring.dnode(member) === undefined,
  );
  const timeoutMs = settings.get("requestTimeoutMs");
  await Promise.allSettled(
    others.map((member) => ring.request(member, REQUEST_KIND.flushScripts, NOTHING, timeoutMs)),
  );
}
