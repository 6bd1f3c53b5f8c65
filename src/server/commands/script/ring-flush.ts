// SCRIPT FLUSH in a ring. A script runs on the owner of its keys, which caches it too. Every member
// must therefore flush its cache, or EVALSHA would still find the script there.
//
// The request (REQUEST_KIND.flushScripts) and its response are both empty.

import { REQUEST_KIND } from "../../../ring/ring-api.ts";
import { readFlushMode } from "../../../scripts/flush-mode.ts";
import type { CommandHost, SessionCommand } from "../../session-command.ts";
import { scriptLogOf } from "./family.ts";

const NOTHING = new Uint8Array(0);

/** Flushes this member's script cache when another member receives SCRIPT FLUSH. */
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
    // Strict databases have their own script cache, and the client gets the reply from there.
    const later = scriptLogOf(call) === undefined ? undefined : run(call);
    return Promise.all([later, flushed]).then(([write]) => write ?? ((reply) => reply.ok()));
  };

/**
 * Flushes the caches of all members. Never rejects. A member that is down or runs an earlier
 * release keeps its scripts.
 */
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
