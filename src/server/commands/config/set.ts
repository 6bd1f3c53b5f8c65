// CONFIG SET: changes one or more parameters atomically, on this node or in the whole cluster.

import { flagName } from "../../../base/advice.ts";
import { formatHostPort } from "../../../base/host-port.ts";
import { RING_FORMAT } from "../../../base/ring-format.ts";
import { isOneServer, isSharedByOneServer } from "../../../base/settings/one-server.ts";
import type { SettingValues } from "../../../base/settings/setting-table.ts";
import { SettingError } from "../../../base/settings/settings.ts";
import type { LaterReply } from "../../../engine/kernel-driver.ts";
import { CommandError, syntaxError } from "../../../store/command.ts";
import { fsyncOf, hasTwoPolicies } from "../../../store/fsync-policy.ts";
import { DEFAULT_USER } from "../../client-state.ts";
import { FixedParameter, type SettableParameter } from "../../config-parameters.ts";
import { UNSUPPORTED_IN_RING, wantedEvents, wantsCommands } from "../../messages/event-classes.ts";
import {
  type CommandHost,
  type SessionCall,
  type SessionCommand,
  subcommand,
} from "../../session-command.ts";
import { replyAfterChange } from "../../users/change-reply.ts";
import { CONFIG, findParameter } from "./family.ts";

export const set: SessionCommand = subcommand(
  CONFIG,
  {
    name: "set",
    arity: -4,
    syntax: "parameter value [parameter value ...]",
    since: "2.0.0",
    complexity: "O(N) where N is the number of parameters.",
    summary: "Changes one or more configuration parameters atomically.",
  },
  (call) => {
    const { host, args } = call;
    if (args.length % 2 !== 0) throw syntaxError();
    const parameters = findAll(call);
    let changes: Partial<SettingValues> = {};
    for (const [i, parameter] of parameters) {
      changes = {
        ...changes,
        ...explained(args.text(i), () => parameter.parse(textAfter(call, i), host.settings)),
      };
    }
    // Writing back the default of a database that is not strict must not weaken the strict ones.
    const { fsync, ...others } = changes;
    const isInForce = fsync === fsyncOf(host.settings, call.session.database);
    if (isInForce && hasTwoPolicies(host.settings) && fsync !== "always") changes = others;
    const { keyspaceEvents = "" } = changes;
    const isRing = host.ring !== undefined && host.strict === undefined;
    if (
      isRing &&
      wantsCommands(wantedEvents(keyspaceEvents)) &&
      !host.store.tryRingFormat(RING_FORMAT.allTypes)
    ) {
      throw failed("notify-keyspace-events", UNSUPPORTED_IN_RING);
    }
    const { password } = changes;
    const { users } = host.access;
    // The cluster replicates the password of its default ACL user.
    const isOfMember = users?.get(DEFAULT_USER) === undefined;
    if (password !== undefined && isOfMember && host.ring && isOneServer(host.settings))
      throw failed("requirepass", USE_ACL);
    if (changes.maxClients !== undefined) checkMaxClients(call, changes.maxClients);
    const { machine } = host.state;
    explained(args.text(2), () =>
      machine === undefined ? host.settings.setAll(changes) : machine.apply(changes),
    );
    for (const [i, parameter] of parameters) {
      parameter.apply?.(textAfter(call, i));
      const warning = parameter.warning?.(textAfter(call, i));
      if (warning !== undefined) host.log.warn(warning);
    }
    if (password === undefined || isOfMember) return shareSettings(call, changes);
    void host.ring?.sharedSettings?.share(changes);
    const local = machine?.share(changes);
    return replyAfterChange(call, () =>
      Promise.all([local, users!.setDefaultPassword(password)]).then(([unconfirmed = []]) => {
        if (unconfirmed.length > 0) throw new CommandError(notConfirmed(unconfirmed));
      }),
    );
  },
);

const USE_ACL =
  "it would apply to only one member. Change the password on all members with ACL SETUSER default resetpass >PASSWORD. Nothing was changed";

function checkMaxClients({ host }: SessionCall, wanted: number): void {
  const highest = host.state.highestMaxClients?.() ?? wanted;
  if (wanted <= highest) return;
  throw failed(
    "maxclients",
    `The operating system is not able to handle the specified number of clients, try with ${highest}`,
  );
}

/** Sends changed settings to the other members that have them in common, and replies OK. */
export function shareSettings(
  { host, reply, inTransaction }: SessionCall,
  changes: Partial<SettingValues>,
): LaterReply | undefined {
  const stored = [
    host.ring?.sharedSettings?.share(changes),
    changes.password === undefined ? undefined : host.access.users?.startRecordStored,
  ].filter((result) => result !== undefined);
  const shared =
    stored.length === 0 ? undefined : Promise.all(stored).then((all) => all.every(Boolean));
  const local = host.state.machine?.share(changes);
  const defer = host.wholeServer?.deferred.defer;
  if ((shared ?? local) === undefined || (inTransaction && defer === undefined)) {
    reply.ok();
    return undefined;
  }
  const later: LaterReply = Promise.all([shared, local]).then(
    ([isStored = true, unconfirmed = []]) =>
      (late) => {
        const ignoring = membersThatIgnore(host, changes);
        if (unconfirmed.length > 0) late.error(notConfirmed(unconfirmed));
        else if (!isStored) late.error(NOT_STORED);
        else if (ignoring.length > 0) late.error(notShared(host, ignoring));
        else late.ok();
      },
  );
  return defer === undefined ? later : void defer(later);
}

/** Returns the running members that ignore one of the changes, because they lack `--one-server`. */
function membersThatIgnore({ settings, members }: CommandHost, changes: object): string[] {
  if (!Object.keys(changes).some((name) => isSharedByOneServer(settings, name))) return [];
  return (members?.list() ?? [])
    .filter(({ state, condition }) => state !== "down" && condition !== undefined)
    .filter(({ condition }) => {
      const { settings, impliedSettings } = condition!;
      return (settings?.["one-server"] ?? impliedSettings?.["one-server"]) !== "yes";
    })
    .map(({ member }) => formatHostPort(member.address));
}

const notShared = ({ runtime }: CommandHost, members: readonly string[]): string =>
  `ERR the setting is in effect, except on the members without ${flagName(runtime.advice, "--one-server")}: ${members.join(", ")}. Restart them with that setting, or finish the upgrade`;

const notConfirmed = (members: readonly number[]): string =>
  `ERR ${members.length === 1 ? "member" : "members"} ${members.join(", ")} of this server did not answer or refused the setting, so it may be in effect only on the other members. See the server's log, and repeat the command`;

const NOT_STORED =
  "ERR the setting is in effect, but this member could not write it to disk: see its log, and repeat the command when the disk works";

/** Looks up the parameters, keyed by the index of the argument that names each. */
function findAll({ host, args }: SessionCall): Map<number, SettableParameter> {
  const found = new Map<number, SettableParameter>();
  const subjects = new Set<string>();
  for (let i = 2; i < args.length; i += 2) {
    const parameter =
      findParameter(host, args.word(i)) ?? host.state.startupParameter?.(args.word(i));
    if (parameter === undefined) {
      throw new CommandError(
        `ERR Unknown option or number of arguments for CONFIG SET - '${args.text(i)}'`,
      );
    }
    if (subjects.has(parameter.subject)) throw failed(args.text(i), "duplicate parameter");
    subjects.add(parameter.subject);
    found.set(i, parameter);
  }
  return found;
}

function textAfter({ args }: SessionCall, name: number): string {
  try {
    return UTF_8.decode(args.view(name + 1));
  } catch {
    throw failed(args.text(name), "argument must be text in UTF-8");
  }
}

const UTF_8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Runs `change`, and converts a validation failure into an error reply for parameter `name`. */
function explained<T>(name: string, change: () => T): T {
  try {
    return change();
  } catch (error) {
    if (error instanceof SettingError) throw failed(name, error.reason);
    if (error instanceof FixedParameter) throw failed(name, error.message);
    throw error;
  }
}

const failed = (name: string, reason: string) =>
  new CommandError(`ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`);
