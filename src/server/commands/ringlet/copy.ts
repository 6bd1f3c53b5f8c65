// RINGLET COPY, COPY-ACK and COPY-NOW: the commands of replicas. src/replica/README.md describes
// the protocol.

import { fromLatin1 } from "../../../base/latin1.ts";
import { errorText } from "../../../engine/error-text.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import { type ArgumentReader, ListedArguments } from "../../../store/arguments.ts";
import { type CopyPosition, parsePosition } from "../../../store/changes/copy-protocol.ts";
import { SYNC_ERROR } from "../../../store/changes/sync-protocol.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import { readCount } from "../../offline/device-steps.ts";
import { ReplicaFeed } from "../../replica/replica-feed.ts";
import {
  type CommandHost,
  type SessionCall,
  type SessionCommand,
  subcommand,
} from "../../session-command.ts";
import { RINGLET } from "./family.ts";
import { checkDigests, readShare } from "./feed-arguments.ts";

const FIRST_PREFIX = 5;
const COPY = { ...RINGLET, flags: ["noscript", "no_multi"] } as const;
/** The number of characters of a run ID or a dataset ID that identify a history. */
const HISTORY_LENGTH = 16;

const prefixesOf = (args: ArgumentReader): string[] =>
  Array.from({ length: args.length - FIRST_PREFIX }, (_, at) => args.text(FIRST_PREFIX + at));

export const copy: SessionCommand = subcommand(
  COPY,
  {
    name: "copy",
    ofConnection: true,
    needs: (args) => prefixesOf(args).map((name) => ({ kind: "prefix", name })),
    arity: -6,
    shards: "refused",
    syntax: "id:integer max-bytes:integer digests prefix [prefix ...]",
    since: "1.0.0",
    complexity: "O(N) where N is the number of keys in the database.",
    summary: "Starts sending the keys under the prefixes, and their changes, to a replica.",
  },
  (call) => {
    const { host, session, args, reply } = call;
    session.replicaFeed?.keys.stop();
    session.replicaFeed = undefined;
    requireCopy(call, session.database);
    const id = readCount(call, 2, "the id", 0);
    const share = readShare(call, FIRST_PREFIX);
    const digests = checkDigests(args.bytes(FIRST_PREFIX - 1));
    if (host.keyspaces.of(share.database).store === undefined) throw notCaughtUp();
    const words = ["ringlet", "copy", "", "", "", ...share.prefixes];
    session.replicaFeed = new ReplicaFeed(host, session, {
      id,
      share,
      row: host.table.find(args),
      args: new ListedArguments(words.map((word) => fromLatin1(word))),
      positionAt: (index) => positionAt(host, share.database, index),
    });
    // The scan reports with a push, so that the connection's other commands do not wait for it.
    void session.replicaFeed.catchUp(digests, (error) =>
      errorText(error, { command: "ringlet|copy", log: host.log }),
    );
    reply.ok();
    return undefined;
  },
);

export const copyAck: SessionCommand = subcommand(
  COPY,
  {
    name: "copy-ack",
    // An acknowledgement has no retry, so it must not fail while a script or an import runs.
    flags: [...RINGLET.flags, "no_multi", "allow_busy"],
    ofConnection: true,
    isForAnyTicket: true,
    arity: -2,
    syntax: "[STOP]",
    since: "1.0.0",
    summary: "Allows the next push of RINGLET COPY, or ends its pushes.",
  },
  ({ session, args, reply }) => {
    if (args.length > 3 || (args.length === 3 && args.word(2) !== "stop")) throw syntaxError();
    if (args.length === 3) session.replicaFeed?.keys.stop();
    else session.replicaFeed?.keys.acknowledge();
    reply.ok();
    return undefined;
  },
);

export const copyNow: SessionCommand = subcommand(
  COPY,
  {
    name: "copy-now",
    ofConnection: true,
    isForAnyTicket: true,
    arity: -2,
    shards: "refused",
    syntax: "[LATEST [position]]",
    since: "1.0.0",
    complexity: "O(N) where N is the size of the pending changes.",
    summary:
      "Pushes the pending changes of RINGLET COPY, and returns the position that they reach.",
  },
  (call) => {
    const { session, args } = call;
    const isLatest = args.length > 2;
    if (args.length > 4 || (isLatest && args.word(2) !== "latest")) throw syntaxError();
    const known = args.length === 4 ? parsePosition(args.text(3)) : undefined;
    if (args.length === 4 && known === undefined) throw new CommandError("ERR invalid position");
    const database = session.replicaFeed?.request.share.database ?? session.database;
    requireCopy(call, database);
    return barrier(call, database, isLatest, known);
  },
);

async function barrier(
  { host, session }: Pick<SessionCall, "host" | "session">,
  database: number,
  isLatest: boolean,
  known: CopyPosition | undefined,
): LaterReply {
  const strict = strictOf(host, database);
  const feed = session.replicaFeed;
  try {
    if (isLatest && strict !== undefined && !(await strict.isCaughtUp())) throw notCaughtUp();
    const isReset = known !== undefined && isLost(host, database, known);
    const flush = () => feed?.keys.flush();
    const timeoutMs = host.settings.get("requestTimeoutMs");
    // The wait for a script is limited, so that the connection can still send SCRIPT KILL.
    const reached = await (strict?.group.whenSettled(flush, timeoutMs).catch(() => {}) ?? flush());
    const position = reached && positionAt(host, database, reached.index);
    const denied = reached && feed!.takeDenied(host.table);
    return (reply) => {
      reply.array(reached === undefined ? 1 : denied === undefined ? 6 : 7);
      reply.integer(isReset ? 1 : 0);
      if (reached === undefined) return;
      reply.integer(reached.commit);
      reply.bulk(position!.history);
      reply.bulk(position!.term);
      reply.integer(reached.index);
      reply.integer(reached.time);
      if (denied !== undefined) reply.bulk(denied.join(" "));
    };
  } catch (error) {
    const text = errorText(error, { command: "ringlet|copy-now", log: host.log });
    return (reply) => reply.error(text);
  }
}

const strictOf = ({ strict }: CommandHost, database: number) =>
  strict?.covers(database) ? strict : undefined;

/** Returns the position of a FeedPosition.index. */
function positionAt(host: CommandHost, database: number, index: number): CopyPosition {
  const strict = strictOf(host, database);
  const term = strict?.group.termAt(index);
  const history = (strict === undefined ? host.runId : strict.datasetId) ?? "0";
  return { history: history.slice(0, HISTORY_LENGTH), term: String(term ?? 0), index };
}

/** Returns true if the database may lack writes up to `known`. This member must have caught up. */
function isLost(host: CommandHost, database: number, known: CopyPosition): boolean {
  const strict = strictOf(host, database);
  const { history, term } = positionAt(host, database, known.index);
  if (history !== known.history) return true;
  if (strict === undefined) return false;
  // The term of a compacted entry is not known.
  const isOtherEntry = term !== known.term && term !== "0" && known.term !== "0";
  return isOtherEntry || known.index > strict.machine.index;
}

/** Throws CommandError if this connection or its database cannot serve a replica now. */
function requireCopy({ host, session }: SessionCall, database: number): void {
  const unsupported = (what: string) =>
    new CommandError(
      `${SYNC_ERROR.unsupported} ${what}, so there is no single order of writes that a replica could follow. Use ${host.runtime.advice?.insteadOfStrict ?? "a strict database (--strict) without shards, or a standalone node"}`,
    );
  if (host.backend !== undefined) throw unsupported("the node is in proxy mode");
  if (host.keyspaces.of(database) === host.ring) {
    throw unsupported(`database ${database} is a ring database`);
  }
  if (strictOf(host, database)?.shards !== undefined) {
    throw unsupported("the strict databases have shards");
  }
  if (session.protocol !== 3) {
    throw new CommandError("NOPROTO replicas need RESP3: send HELLO 3 first; nothing was done");
  }
  const refusal = host.state.refusal(false);
  if (refusal !== undefined) throw new CommandError(`TRYAGAIN ${refusal}`);
}

const notCaughtUp = (): CommandError =>
  new CommandError(
    "CLUSTERDOWN this member cannot confirm that its data is current; nothing was sent. Try again, or use another member",
  );
