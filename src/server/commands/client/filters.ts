// The filters of CLIENT LIST and CLIENT KILL, which are those of Valkey 9. A client is selected if
// it matches all filters. If a filter is repeated, the last one applies, except that IDs add up.

import { ownValue } from "../../../base/own-value.ts";
import { parseInteger } from "../../../commands/parse.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import { flagsOf, secondsBetween } from "../../client-line.ts";
import type { ClientHandle } from "../../clients.ts";
import { isHidden } from "../../own-connections.ts";
import type { SessionCall } from "../../session-command.ts";

export const FILTERS_SYNTAX = [
  "[ID client-id [client-id ...]] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [USER username]",
  "[ADDR ip:port] [LADDR ip:port] [IP ip] [NAME name] [LIB-NAME lib-name] [LIB-VER lib-ver]",
  "[DB db] [FLAGS flags] [CAPA capa] [MAXAGE seconds] [IDLE seconds] [SKIPME yes/no]",
].join(" ");

/** What differs between the two commands. */
export interface FilterRules {
  /** The default of SKIPME. */
  readonly skipsCaller: boolean;
  /** Whether a connection of the embedding application matches only if its ID is given. */
  readonly sparesEmbedded: boolean;
  /** Validates a client ID, which is undefined if it is not an integer. Throws CommandError. */
  requireId(id: bigint | undefined): void;
}

/**
 * Returns the clients that match the filters from argument 2 on: in the order of the ID filter if
 * there is one, and otherwise in the order in which they connected. Throws CommandError.
 */
export function selectClients(call: SessionCall, rules: FilterRules): ClientHandle[] {
  const { args, host, session } = call;
  const filters = new Map<string, Filter>();
  const ids = { id: new Set<number>(), "not-id": new Set<number>() };
  let { skipsCaller } = rules;
  const integerAt = (at: number) => (at < args.length ? parseInteger(args.word(at)) : undefined);
  for (let at = 2; at < args.length; at += 2) {
    if (at + 1 === args.length) throw syntaxError();
    const name = args.word(at);
    if (name === "id" || name === "not-id") {
      for (; ; at++) {
        rules.requireId(integerAt(at + 1));
        ids[name].add(Number(integerAt(at + 1)));
        if (integerAt(at + 2) === undefined) break;
      }
    } else if (name === "skipme") skipsCaller = readYesNo(args.word(at + 1));
    else filters.set(name, readFilter(call, name, args.text(at + 1)));
  }
  const candidates =
    ids.id.size === 0 ? [...host.clients] : [...ids.id].flatMap((id) => host.clients.get(id) ?? []);
  const all = [...filters.values()];
  return candidates.filter(
    (handle) =>
      !isHidden(handle.role) &&
      !(rules.sparesEmbedded && handle.role === "embedded" && ids.id.size === 0) &&
      !(skipsCaller && handle.session === session) &&
      !ids["not-id"].has(handle.session.facts.id) &&
      all.every((matches) => matches(handle)),
  );
}

type Filter = (handle: ClientHandle) => boolean;
/** Parses the value of a filter. `name` is the filter's name in upper case, for error messages. */
type FilterReader = (value: string, name: string, call: SessionCall) => Filter;

function readFilter(call: SessionCall, name: string, value: string): Filter {
  const isNegated = name.startsWith("not-");
  const read = isNegated
    ? ownValue(NEGATABLE, name.slice("not-".length))
    : (ownValue(NEGATABLE, name) ?? ownValue(DURATIONS, name));
  if (read === undefined) throw syntaxError();
  const matches = read(value, name.toUpperCase(), call);
  return (handle) => matches(handle) !== isNegated;
}

/** Compares a property of the client. An empty property is not set, and matches nothing. */
const equals =
  (property: (session: ClientHandle["session"]) => string): FilterReader =>
  (value) =>
  ({ session }) =>
    value !== "" && property(session) === value;

const TYPES = ["normal", "slave", "replica", "pubsub", "master", "primary"];
/** The flags that Valkey knows. Ringlet's clients have only some of them. */
const FLAGS = /^[OMSPxbtRBdcuAUreTINiE]*$/;

/** The filters that also exist with the prefix NOT-. */
const NEGATABLE: Readonly<Record<string, FilterReader>> = {
  addr: equals(({ facts }) => facts.remoteAddress),
  laddr: equals(({ facts }) => facts.localAddress),
  ip: equals(({ facts }) => facts.remoteAddress.replace(/^\[|\]?:\d+$/g, "")),
  name: equals(({ name }) => name),
  "lib-name": equals(({ library }) => library),
  "lib-ver": equals(({ libraryVersion }) => libraryVersion),
  type(value) {
    const type = value.toLowerCase();
    if (!TYPES.includes(type)) throw new CommandError(`ERR Unknown client type '${value}'`);
    return ({ session }) => type === (session.subscriber?.isActive ? "pubsub" : "normal");
  },
  user(value, _name, { host }) {
    if (!host.access.hasUser(value)) throw new CommandError(`ERR No such user '${value}'`);
    return ({ session }) => session.userName === value;
  },
  db(value, name, { host }) {
    const { count } = host.keyspaces;
    const database = readNumber(value, name);
    if (database < 0 || database >= count) {
      throw new CommandError(`ERR ${name} number should be between 0 and ${count - 1}`);
    }
    return ({ session }) => session.database === database;
  },
  flags(value, name, call) {
    if (!FLAGS.test(value)) throw unknownLetters("flags", name, value);
    const wanted = [...new Set(value)];
    return (handle) => wanted.every((flag) => flagsOf(call, handle).includes(flag));
  },
  capa(value, name) {
    if (!/^r*$/.test(value)) throw unknownLetters("capa", name, value);
    // There is no CLIENT CAPA, so no client has declared a capability.
    return () => value === "";
  },
};

/** Selects clients for which at least a number of seconds have passed since a time. */
const secondsSince =
  (time: (handle: ClientHandle) => number): FilterReader =>
  (value, name, { host }) => {
    const seconds = readNumber(value, name.toLowerCase());
    if (seconds <= 0) throw new CommandError(`ERR ${name.toLowerCase()} should be greater than 0`);
    return (handle) => secondsBetween(time(handle), host.store.now) >= seconds;
  };

const DURATIONS: Readonly<Record<string, FilterReader>> = {
  maxage: secondsSince(({ session }) => session.facts.connectedAt),
  idle: secondsSince(({ lastInputAt }) => lastInputAt),
};

function readNumber(value: string, name: string): number {
  const number = parseInteger(value);
  if (number === undefined) throw new CommandError(`ERR ${name} is not an integer or out of range`);
  return Number(number);
}

function unknownLetters(what: string, name: string, value: string): CommandError {
  const filter = name.startsWith("NOT-") ? name : "provided";
  return new CommandError(`ERR Unknown ${what} found in the ${filter} filter: ${value}`);
}

function readYesNo(word: string): boolean {
  if (word !== "yes" && word !== "no") throw syntaxError();
  return word === "yes";
}
