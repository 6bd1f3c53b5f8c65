// SCRIPT LOAD and SCRIPT FLUSH in a ring. Each member has its own script cache, and a client may
// use any member, so both commands are sent to all members that are up. A member that is down
// misses them, and later replies NOSCRIPT as a restarted Redis server does.
//
// The body of REQUEST_KIND.loadScript is the digest (text) and the script (bytes).
// REQUEST_KIND.flushScripts and both responses are empty.

import { FieldReader, FieldWriter } from "../../../base/fields.ts";
import { broadcast } from "../../../cluster/quorum/broadcast.ts";
import { REQUEST_KIND } from "../../../cluster/ring-api.ts";
import { readFlushMode } from "../../../scripts/flush-mode.ts";
import { CommandError } from "../../../store/command.ts";
import type { CommandHost, SessionCommand } from "../../session-command.ts";
import { knownScripts, scriptLogOf } from "./family.ts";

type Run = SessionCommand["run"];

const NOTHING = new Uint8Array(0);

/** Updates this member's script cache when another member receives SCRIPT LOAD or SCRIPT FLUSH. */
export function serveCacheRequests(host: CommandHost): void {
  host.ring?.ring.onRequest(REQUEST_KIND.flushScripts, () => {
    host.scripts?.flush();
    return NOTHING;
  });
  host.ring?.ring.onRequest(REQUEST_KIND.loadScript, ({ body }) => {
    const reader = new FieldReader(body);
    try {
      host.scripts?.pin(reader.text(), reader.bytes());
    } catch (error) {
      // If this member's cache is full, its clients get NOSCRIPT and send the script again.
      if (!(error instanceof CommandError)) throw error;
    }
    return NOTHING;
  });
}

/** Extends SCRIPT LOAD in a ring database to all members. In MULTI, the reply does not wait. */
export const withRingLoad =
  (run: Run): Run =>
  (call) => {
    const { host, session, args, reply, inTransaction } = call;
    if (host.keyspaces.of(session.database) !== host.ring) return run(call);
    const hasLog = scriptLogOf(call) !== undefined;
    // A transaction in a ring database cannot reach the cache of the strict databases, and is refused.
    if (inTransaction && hasLog) return run(call);
    const digest = knownScripts(call).load(args, 2);
    const body = new FieldWriter().text(digest).bytes(args.view(2)).done();
    const sent = sendToAll(host, REQUEST_KIND.loadScript, body);
    // Strict databases have their own script cache, which gets the script too.
    const later = hasLog ? run(call) : undefined;
    if (!inTransaction) {
      return Promise.all([later, sent]).then(([write]) => write ?? ((to) => to.latin1(digest)));
    }
    reply.latin1(digest);
    return undefined;
  };

/**
 * Extends SCRIPT EXISTS in a ring database beside strict databases, whose cache lacks the scripts
 * that EVAL has run in the ring. EVALSHA looks in both caches too.
 */
export const withRingExists =
  (run: Run): Run =>
  (call) => {
    const { host, session, args, reply } = call;
    const { scripts, strict } = host;
    if (strict === undefined || host.keyspaces.of(session.database) !== host.ring) return run(call);
    const digests = Array.from({ length: args.length - 2 }, (_, i) => args.word(i + 2));
    if (!digests.some((digest) => scripts?.has(digest))) return run(call);
    reply.array(digests.length);
    for (const digest of digests) {
      reply.integer(scripts!.has(digest) || strict.codeOf(digest) !== undefined ? 1 : 0);
    }
    return undefined;
  };

/** Extends SCRIPT FLUSH to all members. In MULTI, the reply does not wait. */
export const withRingFlush =
  (run: Run): Run =>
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

async function flushRing(host: CommandHost): Promise<void> {
  if (host.ring === undefined) return;
  host.scripts?.flush();
  await sendToAll(host, REQUEST_KIND.flushScripts, NOTHING);
}

const sendToAll = ({ ring, settings }: CommandHost, kind: number, body: Uint8Array) =>
  broadcast(ring!.ring, kind, body, settings.get("requestTimeoutMs"));
