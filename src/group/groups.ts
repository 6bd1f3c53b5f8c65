/**
 * The registry of a node's Raft groups. A group starts on the node where an application first opens
 * it, and on its other members when they receive its first packet. A node that uses no groups sends
 * and stores nothing for them.
 */
import { RingletError } from "../base/errors.ts";
import { RepeatedLog } from "../link/repeated-log.ts";
import { STRICT_GROUP } from "./default-group.ts";
import { type GroupChoice, GroupDefinition } from "./definition.ts";
import { GroupError } from "./error.ts";
import { Group, type GroupParts } from "./group.ts";
import { OwnLinks } from "./links/own-links.ts";
import { type MemberTickets, TicketedLinks } from "./links/ticketed-links.ts";
import type { NodesLeaving } from "./membership/leaving.ts";
import { type GroupPlaces, requireVoters, whoIsIn, whoNow } from "./membership/who.ts";
import { Observers } from "./observers/observers.ts";
import { withOwn } from "./own-settings.ts";
import type { MachineHost } from "./state/hosted.ts";
import { GroupMachines } from "./state/open-machine.ts";
import { GroupStore } from "./storage/group-store.ts";
import { findGroup, isSoleFounder } from "./storage/persisted-group.ts";

export interface GroupsParts extends Omit<GroupParts, "name" | "fullName" | "who" | "refusal"> {
  /**
   * Returns the nodes that can currently be members of groups. Returns a new object after each
   * change.
   */
  readonly places: () => GroupPlaces;
  /** If undefined, this node cannot join groups that require tickets. */
  readonly tickets?: MemberTickets | undefined;
}

/**
 * The maximum number of groups in a cluster. Each group has its own log and elections, and one
 * group can hold many state machines.
 */
const MAX_GROUPS = 64;

interface Begun {
  readonly definition: GroupDefinition;
  readonly group: Group;
  readonly links: TicketedLinks | undefined;
}

/** The interface of Groups that the rest of the node uses. */
export interface GroupsOfNode extends Pick<Groups, keyof Groups> {
  /**
   * If the code for groups is loaded lazily, reading this property starts the load, and the promise
   * resolves when it is complete. Undefined once the code is loaded.
   */
  readonly coming?: Promise<unknown> | undefined;
}

export class Groups {
  readonly #parts: GroupsParts;
  readonly #begun = new Map<string, Begun>();
  readonly #all = new Map<string, Group>();
  readonly #observers = new Map<string, Observers>();
  readonly #repeatedLog: RepeatedLog;
  #isClosed = false;

  /** Throws GROUP_NO_VOTERS if all members are read-only. */
  constructor(parts: GroupsParts) {
    const { links, log, places, settings } = parts;
    this.#parts = parts;
    this.#repeatedLog = new RepeatedLog(log);
    const common = new GroupDefinition();
    requireVoters(common, whoIsIn(common, places(), settings), places());
    links.onUnknown((fullName) => this.#heardOf(fullName));
  }

  /**
   * Resumes the groups that this node was a member of when it stopped. Throws DataDamage if a
   * standalone node's data is damaged.
   */
  async start(): Promise<void> {
    const { persistence } = this.#parts;
    if (persistence === undefined) return;
    for (const fullName of await GroupStore.namesIn(persistence)) {
      const definition = GroupDefinition.of(fullName);
      if (definition === undefined) continue;
      const store = new GroupStore(persistence, fullName);
      const parts = this.#partsOf(definition);
      // If the leftover records have no member identity, the other nodes will report whether the
      // group exists.
      const isDoubtful = isSoleFounder(parts) || (await store.isStray());
      const isThere = !isDoubtful || (await findGroup(store, parts)) !== undefined;
      if (isThere) this.#open(definition);
    }
  }

  /** The groups that have started on this node. */
  get all(): ReadonlyMap<string, Group> {
    return this.#all;
  }

  /** Returns the definition of a group, or undefined if the group has not started on this node. */
  definitionOf(name: string): GroupDefinition | undefined {
    return this.#begun.get(name)?.definition;
  }

  /**
   * Returns the state machines of a group, and starts the group if necessary. Throws GROUP_CLOSED,
   * GROUP_NOT_MEMBER, GROUP_NO_TICKET, GROUP_MISMATCH if the group exists with different options,
   * and the errors of GroupDefinition and requireVoters().
   */
  machinesOf(choice?: GroupChoice): MachineHost {
    return new GroupMachines(this.group(choice));
  }

  /**
   * Returns the observers of a group: non-members that use its state machines through this node.
   * Throws like machinesOf().
   */
  observersOf(choice?: GroupChoice | GroupDefinition): Observers {
    const group = this.group(choice);
    let observers = this.#observers.get(group.name);
    if (observers === undefined) {
      observers = new Observers({ ...this.#parts, settings: group.settings, group });
      this.#observers.set(group.name, observers);
    }
    return observers;
  }

  /** Returns a group, and starts it if necessary. Throws like machinesOf(). */
  group(choice?: GroupChoice | GroupDefinition): Group {
    const definition = choice instanceof GroupDefinition ? choice : new GroupDefinition(choice);
    const hasStrict = () => this.#parts.settings.get("strictDatabases") !== "";
    if (definition.name !== STRICT_GROUP || this.#begun.has(STRICT_GROUP) || !hasStrict()) {
      return this.#open(definition);
    }
    throw new RingletError(
      "GROUP_BAD_NAME",
      `"${STRICT_GROUP}" is reserved for the group of the strict databases; nothing was opened. Use another name`,
    );
  }

  /**
   * Returns the first reason why a group cannot let the given nodes leave the cluster, ignoring the
   * groups in `lost`. See Following in cluster/membership/following.ts.
   */
  objectionTo({ lost, ...departure }: NodesLeaving & { readonly lost: readonly string[] }) {
    for (const [name, group] of this.#all) {
      const objection = lost.includes(name) ? undefined : group.own.objectionTo(departure);
      if (objection !== undefined) return objection;
    }
    return undefined;
  }

  countsOn(node: string, lost: readonly string[]): boolean {
    return [...this.#all].some(([name, group]) => !lost.includes(name) && group.own.countsOn(node));
  }

  waitsFor(node: string, lost: readonly string[]): string | undefined {
    for (const [name, group] of this.#all) {
      const wait = lost.includes(name) ? undefined : group.own.waitsFor(node);
      if (wait !== undefined) return wait;
    }
    return undefined;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { links } of this.#begun.values()) links?.close();
    await Promise.all([...this.#all.values()].map((group) => group.close()));
  }

  #open(definition: GroupDefinition): Group {
    const { name, fullName } = definition;
    const known = this.#begun.get(name);
    if (known !== undefined) {
      if (known.definition.fullName === fullName) return known.group;
      throw mismatch(known.definition, definition);
    }
    if (this.#isClosed) throw new GroupError("GROUP_CLOSED", "the node is closed");
    if (this.#begun.size < MAX_GROUPS) return this.#begin(definition);
    throw new RingletError(
      "GROUP_BAD_NAME",
      `the group "${name}" cannot be created: a cluster can have at most ${MAX_GROUPS} groups; nothing was opened`,
    );
  }

  /** Handles a packet for a group that has not started on this node. */
  #heardOf(fullName: string): void {
    const definition = GroupDefinition.of(fullName);
    if (this.#isClosed || definition === undefined) return;
    try {
      this.#open(definition);
    } catch (error) {
      if (!(error instanceof RingletError)) throw error;
      const message = `This node cannot join a group that other nodes use: ${error.message}`;
      this.#repeatedLog.say(fullName, error.code, `${message}.`);
    }
  }

  #begin(definition: GroupDefinition): Group {
    const parts = this.#partsOf(definition);
    const { name, fullName, options } = definition;
    const { links: all, tickets, runtime, log } = this.#parts;
    const { self, members } = parts.links;
    if (!members.includes(self)) throw notMember(name, self, members);
    let links: TicketedLinks | undefined;
    if (options.tickets === true && all.members.length > 1) {
      if (tickets === undefined) throw noTicket(name);
      links = new TicketedLinks({ links: parts.links, group: name, tickets, runtime, log });
    }
    if (this.#parts.settings.get("bucket") !== "") {
      log.warn(`The bucket does not back up the Raft group "${name}" or its collections.`);
    }
    const refusal = () => links?.refusal;
    const group = new Group({ ...parts, links: links ?? parts.links, fullName, refusal });
    this.#begun.set(name, { definition, group, links });
    this.#all.set(name, group);
    group.start().catch((error: unknown) => group.fail(error));
    return group;
  }

  /** Returns the dependencies of a group, without the ticket layer. */
  #partsOf(definition: GroupDefinition) {
    const { links, places, settings: common, ...rest } = this.#parts;
    const { name, fullName, options } = definition;
    const settings = withOwn(common, options);
    const who = whoNow(definition, places, settings);
    requireVoters(definition, who(), places());
    return { ...rest, name, links: new OwnLinks(links, fullName, who), settings, who };
  }
}

const mismatch = (known: GroupDefinition, wanted: GroupDefinition): GroupError =>
  new GroupError(
    "GROUP_MISMATCH",
    `the group ${known.name} exists ${described(known)}, but is opened ${described(wanted)}; nothing was opened: use the same options everywhere, or use another name`,
  );

const described = ({ description }: GroupDefinition): string =>
  description === "" ? "without options" : `with ${description}`;

const notMember = (name: string, self: string, members: readonly string[]): GroupError =>
  new GroupError(
    "GROUP_NOT_MEMBER",
    `this node (${self}) is not in the group ${name}; nothing was opened: open it on one of its members, which are ${members.join(", ")}`,
  );

const noTicket = (name: string): GroupError =>
  new GroupError(
    "GROUP_NO_TICKET",
    `the group ${name} requires tickets, and this node has none; nothing was opened: start it with --group-ticket and --group-ticket-keys`,
  );
