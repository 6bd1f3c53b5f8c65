// CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO: the commands of client-side caching.

import { flagName } from "../../../base/advice.ts";
import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import { readInteger } from "../../../commands/parse.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import { isHidden } from "../../own-connections.ts";
import { type SessionCall, type SessionCommand, subcommand } from "../../session-command.ts";
import { Tracker, type TrackingOptions } from "../../tracking/tracker.ts";
import { CLIENT } from "./family.ts";

const SINCE = "6.0.0";
const NOT_TRACKED = {
  because:
    "reads go to many backends, and none of them knows what this connection has read. Let cached values expire, or have writers PUBLISH their changes",
} as const;

/** The limits of the BCAST prefixes of one client. Each change is compared with every prefix. */
const MAX_PREFIXES = 1024;
const MAX_PREFIX_BYTES = 1024;

interface TrackingRequest {
  readonly words: ReadonlySet<string>;
  readonly prefixes: readonly string[];
  readonly redirect: number;
}

export const tracking: SessionCommand = subcommand(
  CLIENT,
  {
    name: "tracking",
    scope: "redirect",
    redisServer: { way: "stream", notInRing: NOT_TRACKED },
    isForAnyTicket: true,
    arity: -3,
    syntax:
      "<ON | OFF> [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
    since: SINCE,
    summary: "Turns the invalidation messages of client-side caching on or off.",
  },
  (call) => {
    const { host, session, args, reply } = call;
    const request = readRequest(call);
    if (args.word(2) === "off") session.tracker?.stop();
    else if (args.word(2) !== "on") throw syntaxError();
    else {
      const isNew = session.tracker === undefined;
      const tracker = turnOn(call, request);
      if (isNew && host.tracking.started !== undefined) return tracker.start();
    }
    reply.ok();
    return undefined;
  },
);

function readRequest({ host, args, remoteTarget }: SessionCall): TrackingRequest {
  const words = new Set<string>();
  const prefixes: string[] = [];
  let redirect = 0;
  for (let i = 3; i < args.length; i++) {
    const word = args.word(i);
    const hasValue = i + 1 < args.length;
    if (word === "prefix" && hasValue) prefixes.push(latin1(args.view(++i)));
    else if (word === "redirect" && hasValue) {
      if (redirect !== 0) {
        throw new CommandError("ERR A client can only redirect to a single other client");
      }
      redirect = Number(readInteger(args, ++i));
      const local = host.clients.get(redirect);
      if (remoteTarget === undefined && (local === undefined || isHidden(local.role))) {
        const flag = flagName(host.runtime.advice, "--one-server");
        const isPartial = host.strict && host.ring && host.wholeServer === undefined;
        const hint = isPartial ? ` on this member. To search all members, set ${flag}` : "";
        throw new CommandError(`ERR The client ID you want redirect to does not exist${hint}`);
      }
      if (local !== undefined) local.session.isIdInUse = true;
    } else if (["bcast", "optin", "optout", "noloop"].includes(word)) words.add(word);
    else throw syntaxError();
  }
  return { words, prefixes, redirect };
}

function turnOn(call: SessionCall, request: TrackingRequest): Tracker {
  const { host, session } = call;
  const options = optionsOf(request, session.tracker?.options);
  requireAbility(call, options);
  const prefixes =
    options.mode === "bcast" && request.prefixes.length === 0 ? [""] : request.prefixes;
  checkPrefixes(request.prefixes, session.tracker?.prefixes ?? new Set());
  const tracker = session.tracker ?? new Tracker(host, host.clients.get(session.id)!, options);
  tracker.options = options;
  session.track(tracker);
  tracker.pending.redirect = request.redirect;
  tracker.pending.remoteTarget = call.remoteTarget;
  tracker.pending.isBroken = false;
  for (const prefix of prefixes) host.tracking.addPrefix(tracker, prefix);
  return tracker;
}

function optionsOf({ words, prefixes }: TrackingRequest, old?: TrackingOptions): TrackingOptions {
  const modes = (["bcast", "optin", "optout"] as const).filter((mode) => words.has(mode));
  const [mode = "default"] = modes;
  const refuse = (text: string) => new CommandError(`ERR ${text}`);
  const switching = (name: string) =>
    refuse(
      `You can't switch ${name} before disabling tracking for this client, and then re-enabling it with a different mode.`,
    );
  if (mode !== "bcast" && prefixes.length !== 0) {
    throw refuse("PREFIX option requires BCAST mode to be enabled");
  }
  if (old !== undefined && (old.mode === "bcast") !== (mode === "bcast")) {
    throw switching("BCAST mode on/off");
  }
  if (modes.length > 1) {
    throw refuse(
      mode === "bcast"
        ? "OPTIN and OPTOUT are not compatible with BCAST"
        : "You can't specify both OPTIN mode and OPTOUT mode",
    );
  }
  if (old !== undefined && mode !== old.mode && mode !== "default" && old.mode !== "default") {
    throw switching("OPTIN/OPTOUT mode");
  }
  return { mode, noLoop: words.has("noloop") };
}

function requireAbility({ host, inTransaction }: SessionCall, { noLoop }: TrackingOptions): void {
  const refuse = (reason: string) => new CommandError(`ERR tracking was not turned on: ${reason}`);
  if (host.backend !== undefined) throw refuse("the backend does not report changes to the node");
  if (inTransaction) throw refuse("send CLIENT TRACKING before MULTI");
  if (noLoop && (host.ring !== undefined || host.strict !== undefined)) {
    throw refuse(
      "NOLOOP needs a standalone node, because replicated changes do not name their client. Omit NOLOOP to also receive the invalidations of this client's writes",
    );
  }
}

function checkPrefixes(added: readonly string[], existing: ReadonlySet<string>): void {
  if (
    added.length + existing.size > MAX_PREFIXES ||
    added.some((prefix) => prefix.length > MAX_PREFIX_BYTES)
  ) {
    throw new CommandError(
      `ERR a client can track up to ${MAX_PREFIXES} prefixes of up to ${MAX_PREFIX_BYTES} bytes; tracking was not changed`,
    );
  }
  for (const [index, prefix] of added.entries()) {
    const check = (others: Iterable<string>, kind: string) => {
      for (const other of others) {
        if (!prefix.startsWith(other) && !other.startsWith(prefix)) continue;
        throw new CommandError(
          `ERR Prefix '${prefix}' overlaps with ${kind} prefix '${other}'. Prefixes for a single client must not overlap.`,
        );
      }
    };
    check(existing, "an existing");
    check(added.slice(index + 1), "another provided");
  }
}

export const caching: SessionCommand = subcommand(
  CLIENT,
  {
    name: "caching",
    redisServer: { way: "stream", notInRing: NOT_TRACKED },
    isForAnyTicket: true,
    arity: 3,
    syntax: "<YES | NO>",
    since: SINCE,
    summary: "Decides whether the keys of the next command are tracked, in OPTIN or OPTOUT mode.",
  },
  ({ session: { tracker }, args, reply, inTransaction }) => {
    if (tracker === undefined) {
      throw new CommandError(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
      );
    }
    const word = args.word(2);
    if (word !== "yes" && word !== "no") throw syntaxError();
    const mode = word === "yes" ? "optin" : "optout";
    if (tracker.options.mode !== mode) {
      throw new CommandError(
        `ERR CLIENT CACHING ${word.toUpperCase()} is only valid when tracking is enabled in ${mode.toUpperCase()} mode.`,
      );
    }
    // The keys of a transaction have been tracked before it runs.
    if (!inTransaction) tracker.choose();
    reply.ok();
  },
);

export const getredir: SessionCommand = subcommand(
  CLIENT,
  {
    name: "getredir",
    isForAnyTicket: true,
    arity: 2,
    since: SINCE,
    summary: "Returns the ID of the client that receives this client's invalidation messages.",
  },
  ({ session, reply }) => {
    reply.integer(session.tracker?.pending.redirect ?? -1);
  },
);

export const trackinginfo: SessionCommand = subcommand(
  CLIENT,
  {
    name: "trackinginfo",
    isForAnyTicket: true,
    arity: 2,
    since: "6.2.0",
    summary: "Returns the tracking options of the connection.",
  },
  ({ session: { tracker }, reply }) => {
    const flags = tracker === undefined ? ["off"] : flagsOf(tracker);
    const prefixes = [...(tracker?.prefixes ?? [])].sort();
    reply.map(3);
    reply.bulk("flags");
    reply.set(flags.length);
    for (const flag of flags) reply.bulk(flag);
    reply.bulk("redirect");
    reply.integer(tracker?.pending.redirect ?? -1);
    reply.bulk("prefixes");
    reply.array(prefixes.length);
    for (const prefix of prefixes) reply.bulk(fromLatin1(prefix));
  },
);

function flagsOf({ options: { mode, noLoop }, isChosen, pending }: Tracker): string[] {
  const flags = ["on"];
  if (mode !== "default") flags.push(mode);
  if (isChosen) flags.push(mode === "optin" ? "caching-yes" : "caching-no");
  if (noLoop) flags.push("noloop");
  if (pending.isBroken) flags.push("broken_redirect");
  return flags;
}
