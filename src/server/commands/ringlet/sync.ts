// RINGLET SYNC, SYNC-ACK and SYNC-WRITE: the commands of offline pages. src/offline/README.md
// describes the protocol.

import { latin1 } from "../../../base/latin1.ts";
import { LOG_VERSION } from "../../../base/log-version.ts";
import { errorText } from "../../../engine/error-text.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import type { ArgumentReader, Arguments } from "../../../store/arguments.ts";
import type { DeviceStep } from "../../../store/changes/devices.ts";
import { DIGEST_BYTES, TAKES_PATCHES } from "../../../store/changes/sync-protocol.ts";
import { CommandError } from "../../../store/command.ts";
import type { FeedShare } from "../../offline/catch-up.ts";
import { openDevice, readCount, readStep, requireSync } from "../../offline/device-steps.ts";
import { runDeviceWrite } from "../../offline/device-write.ts";
import { PageFeed } from "../../offline/page-feed.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { RINGLET } from "./family.ts";
import { checkDigests, readShare } from "./feed-arguments.ts";

const DIGESTS = 5;
const FIRST_PREFIX = 6;

const SYNC = { ...RINGLET, flags: [...RINGLET.flags, "no_multi"] } as const;

const prefixesOf = (args: ArgumentReader): string[] =>
  Array.from({ length: args.length - FIRST_PREFIX }, (_, at) => args.text(FIRST_PREFIX + at));

export const sync: SessionCommand = subcommand(
  SYNC,
  {
    name: "sync",
    ofConnection: true,
    needs: (args) => prefixesOf(args).map((name) => ({ kind: "prefix", name })),
    arity: -7,
    syntax: "device <NEW | confirmed:integer> max-bytes:integer digests prefix [prefix ...]",
    since: "1.0.0",
    logVersion: LOG_VERSION.offlineDevices,
    complexity: "O(N) where N is the number of keys in the database.",
    summary: "Starts sending the keys under the prefixes, and their changes, to an offline page.",
  },
  (call) => {
    const { host, session, args } = call;
    session.pageFeed?.stop();
    requireSync(call);
    const refusal = host.state.refusal(false);
    if (refusal !== undefined) throw new CommandError(`ERR ${refusal}`);
    const isNew = args.word(3) === "new";
    const confirmed = isNew ? 0 : readCount(call, 3, "the confirmed number", 0);
    const step = { ...readStep(call), isNew, confirmed };
    return open({ host, session }, step, readShare(call, FIRST_PREFIX), readDigests(args));
  },
);

interface PageDigests {
  readonly digests: Uint8Array;
  readonly takesPatches: boolean;
}

function readDigests(args: Arguments): PageDigests {
  const all = args.bytes(DIGESTS);
  const takesPatches = latin1(all.subarray(0, DIGEST_BYTES)) === TAKES_PATCHES;
  return { digests: checkDigests(takesPatches ? all.subarray(DIGEST_BYTES) : all), takesPatches };
}

async function open(
  { host, session }: Pick<SessionCall, "host" | "session">,
  step: DeviceStep,
  share: FeedShare,
  { digests, takesPatches }: PageDigests,
): LaterReply {
  const { settings, log } = host;
  const { login } = session;
  try {
    await openDevice({ host, session }, step);
    if (host.clients.get(session.id) === undefined) return () => {};
    if (session.login !== login) {
      throw new CommandError("NOAUTH the ticket has expired; no key was sent");
    }
    const start = { ...share, device: step.id, reported: step.confirmed, takesPatches };
    const feed = new PageFeed(host, session, start);
    const obsolete = await feed.catchUp(digests);
    return (reply) => {
      reply.array(4);
      reply.integer(feed.time);
      reply.integer(feed.applied);
      reply.bulk(obsolete);
      // Half of a request is left for the protocol's framing of many short arguments.
      const maxRequestBytes = Math.floor(settings.get("maxRequestBytes") / 2);
      reply.integer(Math.min(settings.get("maxBulkBytes"), maxRequestBytes));
    };
  } catch (error) {
    session.pageFeed?.stop();
    const text = errorText(error, { command: "ringlet|sync", log });
    return (reply) => reply.error(text);
  }
}

export const syncAck: SessionCommand = subcommand(
  SYNC,
  {
    name: "sync-ack",
    // An acknowledgement has no retry, so it must not fail while a script runs.
    flags: [...SYNC.flags, "allow_busy"],
    ofConnection: true,
    isForAnyTicket: true,
    arity: 2,
    since: "1.0.0",
    summary: "Allows the next push of RINGLET SYNC.",
  },
  ({ session, reply }) => {
    session.pageFeed?.acknowledge();
    reply.ok();
    return undefined;
  },
);

export const syncWrite: SessionCommand = subcommand(
  SYNC,
  {
    name: "sync-write",
    flags: ["write", ...SYNC.flags],
    ofConnection: true,
    // Each command of the write is checked against the permissions.
    isForAnyTicket: true,
    arity: -5,
    shards: "refused",
    syntax: "device number:integer confirmed:integer [count arg [arg ...]]",
    since: "1.0.0",
    logVersion: LOG_VERSION.offlineDevices,
    complexity: "Depends on the commands.",
    summary: "Runs a numbered write of an offline page atomically and exactly once.",
  },
  runDeviceWrite,
);
