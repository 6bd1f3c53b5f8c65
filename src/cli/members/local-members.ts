// Runs the members of one machine: decides when each starts, keeps their settings equal, and stops
// them together.

import { type RdbPlace, Saves } from "../../backup/save/saves.ts";
import { capitalised } from "../../base/capitalised.ts";
import type { LogLevel } from "../../base/logger.ts";
import type { SettingValues } from "../../base/settings/setting-table.ts";
import type { Settings } from "../../base/settings/settings.ts";
import { findAt, memberPeerAddress } from "../../cluster/placement/peer-list.ts";
import { nodeRuntime } from "../../runtime/node/node-runtime.ts";
import type { Plan, RepairReport } from "../../server/machine.ts";
import type { SaveStatus } from "../../server/rdb-file.ts";
import type { Answers, MemberMessage, Question } from "../../server/whole-server/messages.ts";
import { Relay } from "../../server/whole-server/relay.ts";
import { CannotServeError } from "../refusals.ts";
import type { LevelledLog } from "../serve/log.ts";
import type { MemberData, MemberStart, Position } from "./calls.ts";
import { within } from "./channel.ts";
import { MAX_MEMBERS_PER_MACHINE } from "./check.ts";
import { Child } from "./child.ts";
import { type MembersFolder, tooFewMembers } from "./folder.ts";
import type { MachinePlan } from "./plan.ts";
import type { RedisImport } from "./redis-files.ts";

export interface LocalMembersParts {
  readonly plan: MachinePlan;
  readonly folder: MembersFolder | undefined;
  /** The settings of the whole machine. */
  readonly settings: Settings;
  readonly log: LevelledLog;
  /** Undefined unless the server has Redis's `dir` or `dbfilename`. */
  readonly rdb: RdbPlace | undefined;
  /** True with `--join`. */
  readonly joins: boolean;
  /** Asks for all members to be stopped. */
  stop(reason: string): void;
  /** Called when the members that may receive connections may have changed. */
  changed(): void;
}

export class LocalMembers {
  /** Resolves when the first members can serve clients. Rejects if they cannot start. */
  readonly started: Promise<void>;
  readonly #parts: LocalMembersParts;
  readonly #all: readonly Child[];
  /** The members that start at once. The others join the cluster afterwards, one at a time. */
  readonly #first: Child[];
  /** The failure that was last logged for each member. */
  readonly #reported = new Map<Child, string | undefined>();
  readonly #saves: Saves | undefined;
  readonly #relay = new Relay(nodeRuntime);
  /** The member that writes the RDB file while the server stops. */
  #lastSaver: Child | undefined;
  #changes: Partial<SettingValues> = {};
  /** The changes that came from the configuration file. */
  #reloaded: Partial<SettingValues> = {};
  #phase: "starting" | "running" | "stopping" = "starting";
  #resolve!: () => void;
  #reject!: (error: unknown) => void;

  constructor(parts: LocalMembersParts) {
    const { plan, folder, settings, log, joins } = parts;
    this.#parts = parts;
    this.#saves =
      parts.rdb &&
      new Saves(parts.rdb, {
        settings,
        log,
        write: (isLast) => this.#writeRdb(isLast),
        unsavedChanges: async () =>
          (await this.#describeData()).reduce((sum, one) => sum + (one?.unsavedChanges ?? 0), 0),
        publish: (status) => this.#shareSaveStatus(status),
      });
    this.started = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#all = Array.from(
      { length: plan.machine.members },
      (_, index) =>
        new Child(index, {
          log,
          startOf: (child) => this.#startOf(child),
          drainTimeoutMs: () => settings.get("drainTimeoutMs"),
          scriptMs: () => Math.max(settings.get("busyReplyMs"), settings.get("requestTimeoutMs")),
          callsOf: (from) => ({
            share: (changes) => this.#share(from, changes),
            shareLogLevel: (level) => this.#setLogLevel(level),
            sharePlan: (planned) => this.#sharePlan(from, planned),
            askOthers: (question) => this.#askOthers(from, question),
            repairOthers: () => this.#repairOthers(from),
            requestSave: (kind) => this.#saves!.request(kind, from.index),
            setSaveRules: (rules) => this.#saves!.setRules(rules),
            shutdown: () => parts.stop("SHUTDOWN"),
          }),
          changed: (child) => this.#changed(child),
        }),
    );
    const placed = folder?.placed ?? [];
    // A new cluster needs all members at once. With --join, member 0 chooses the rack.
    const fresh = this.#all.slice(0, joins ? 1 : undefined);
    this.#first = placed.length === 0 ? fresh : placed.map((index) => this.#all[index]!);
  }

  /** The members that have not left the cluster. */
  get members(): readonly Child[] {
    return this.#all.filter(({ state }) => state !== "left");
  }

  /** The members that the server needs to be ready. A single machine serves while it grows. */
  get required(): readonly Child[] {
    const { isAlone } = this.#parts.plan.machine;
    return this.members.filter(
      (child) => !isAlone || this.#first.includes(child) || child.failure || child.hasBeenReady,
    );
  }

  /** The members that may receive connections. A member that is not ready replies with LOADING. */
  get takers(): readonly Child[] {
    if (this.#phase !== "running") return [];
    const ready = this.#all.filter(({ state }) => state === "ready");
    return ready.length > 0 ? ready : this.#all.filter(({ isListening }) => isListening);
  }

  start(): void {
    for (const child of [...this.#first]) child.start();
  }

  /** True once open() has been called. */
  get isOpen(): boolean {
    return this.#phase !== "starting";
  }

  /** Lets one member import Redis's files. Rejects with CannotServeError. */
  async importRedisFiles(wanted: RedisImport): Promise<void> {
    const { channel, index } = this.#all.find(({ isListening }) => isListening) ?? {};
    await channel?.call("importRedisFiles", wanted).catch(({ message }: Error) => {
      const hasExited = channel !== this.#all[index!]!.channel;
      const exited = `member ${index} has exited while it imported Redis's files. The next start repeats the import`;
      throw new CannotServeError(hasExited ? exited : message);
    });
  }

  /** Lets the members take clients, and starts the members that are new. */
  open(): void {
    this.#phase = "running";
    this.#saves?.open();
    for (const { channel } of this.#all) channel?.notify("open");
    for (const child of this.#all) this.#report(child);
    this.#advance();
  }

  /** Applies the changes of a reload to all members, and makes them reload their files. */
  reload(changes: Partial<SettingValues>, logLevel: LogLevel | undefined): void {
    this.#reloaded = { ...this.#reloaded, ...changes };
    void this.#share(undefined, changes);
    if (logLevel !== undefined) this.#setLogLevel(logLevel);
    for (const { channel } of this.#all) channel?.notify("reloadFiles");
  }

  /** Resolves to true if all members have stopped cleanly. */
  async stop(): Promise<boolean> {
    const wasRunning = this.#phase === "running";
    this.#lastSaver = this.takers[0];
    this.#phase = "stopping";
    // No member closes before all have drained, because each serves the clients of the others.
    await Promise.all(this.#all.map((child) => child.drain()));
    const isSaved = !wasRunning || (await this.#saveAtStop());
    this.#saves?.close();
    return (await Promise.all(this.#all.map((child) => child.close()))).every(Boolean) && isSaved;
  }

  /** Resolves to the number of keys on this machine, or to undefined if it is not known yet. */
  async loadedKeys(): Promise<number | undefined> {
    const counts = (await this.#describeData()).map((one) => one?.keys ?? Number.NaN);
    const keys = counts.reduce((sum, count) => sum + count, 0);
    return Number.isNaN(keys) ? undefined : keys;
  }

  /** Writes the RDB file if there are `save` rules. Resolves to false if that failed. */
  async #saveAtStop(): Promise<boolean> {
    if (!this.#saves?.status.rules || this.#lastSaver === undefined) return true;
    const isDeclined = (await this.#describeData()).some((one) => one?.isSaveDeclined);
    return isDeclined || (await this.#saves.saveLast());
  }

  /** Asks the members that have started. The result of a member that does not reply is undefined. */
  #describeData(): Promise<(MemberData | undefined)[]> {
    const timeoutMs = this.#parts.settings.get("requestTimeoutMs");
    const started = this.members.filter(({ hasStarted }) => hasStarted);
    const describe = async ({ channel }: Child) =>
      channel?.call("describeData").catch(() => undefined);
    return Promise.all(started.map((child) => within(timeoutMs, describe(child))));
  }

  #setLogLevel(level: LogLevel): void {
    this.#parts.log.setLevel(level);
    for (const { channel } of this.#all) channel?.notify("setLogLevel", level);
  }

  #startOf({ index }: Child): MemberStart {
    const { plan, folder, log } = this.#parts;
    const sibling = this.members.find((one) => one.index !== index && one.position)?.position;
    const options = plan.optionsOf(index, folder?.pathOf(index) ?? "", sibling);
    return {
      index,
      machine: plan.machine,
      publicPort: plan.publicPort,
      statsAddress: plan.statsAddress,
      isOpen: this.isOpen,
      options: {
        ...options,
        settings: { ...options.settings, ...this.#reloaded },
        logLevel: log.level,
      },
      changes: this.#changes,
      rdb: this.#saves && { target: this.#saves.target, status: this.#saves.status },
    };
  }

  async #share(from: Child | undefined, changes: Partial<SettingValues>): Promise<number[]> {
    const { settings, log } = this.#parts;
    const timeoutMs = Math.max(settings.get("requestTimeoutMs"), changes.requestTimeoutMs ?? 0);
    settings.setAll(changes);
    const before = this.#changes;
    const after = { ...before, ...changes };
    this.#changes = after;
    // A member that is down or starting gets the changes before its first client.
    const unconfirmed = new Set(
      this.#all.filter(({ isListening }) => isListening).map(({ index }) => index),
    );
    // The sender gets them too, so that concurrent changes take effect in one order everywhere.
    const applied = this.#all.map(({ channel, index }) =>
      channel?.call(from === undefined ? "reconfigure" : "configure", changes).then(
        () => unconfirmed.delete(index),
        (error: Error) => {
          if (channel !== this.#all[index]!.channel) {
            unconfirmed.delete(index);
            return;
          }
          const fields = { local_member: index, reason: error.message };
          log.error(
            "The member cannot use the changed settings, and keeps its previous ones.",
            fields,
          );
          // A restart must not fail on a value that no member has accepted.
          if (from === undefined && this.#changes === after) this.#changes = before;
        },
      ),
    );
    await within(timeoutMs, Promise.all(applied));
    return [...unconfirmed].filter((index) => index !== from?.index);
  }

  async #writeRdb(isLast: boolean): Promise<string | undefined> {
    const channel = (this.takers[0] ?? this.#lastSaver)?.channel;
    if (channel === undefined) throw new Error("no member is running");
    return channel.call("writeRdb", isLast);
  }

  async #shareSaveStatus(status: SaveStatus): Promise<void> {
    const sent = this.#all.map(({ channel }) => channel?.call("setSaveStatus", status));
    await within(this.#parts.settings.get("requestTimeoutMs"), Promise.allSettled(sent));
  }

  async #sharePlan(from: Child, plan: Plan): Promise<void> {
    // A member that cannot store the plan refuses the commit, and asks for a new plan.
    const stored = this.#all.map((child) => child !== from && child.channel?.call("plan", plan));
    await within(this.#parts.settings.get("requestTimeoutMs"), Promise.allSettled(stored));
  }

  #askOthers(from: Child, question: Question): Promise<Answers> {
    const others = this.members.filter((child) => child !== from);
    const receivers = others.map(({ index, hasStarted, channel }) => ({
      index,
      hasStarted,
      send: (message: MemberMessage) => channel?.call("answer", message),
    }));
    return this.#relay.ask(receivers, question);
  }

  async #repairOthers(from: Child): Promise<RepairReport[]> {
    const others = this.members.filter((child) => child !== from && child.hasStarted);
    const reports = others.map(async ({ channel, index, position }) => {
      let reason = "it is down";
      try {
        if (channel !== undefined) return await channel.call("repair");
      } catch (error) {
        reason = (error as Error).message;
      }
      const member = { address: position?.address ?? this.#parts.plan.peerAddressOf(index) };
      const failure = `member ${index} of this machine has repaired nothing: ${reason}`;
      return { member, ranges: 0, repairedHere: 0, repairedThere: 0, failure };
    });
    return (await Promise.all(reports)).flat();
  }

  #changed(child: Child): void {
    try {
      this.#record(child);
      if (this.#phase === "starting") this.#checkStart(child);
    } catch (error) {
      if (this.#phase === "starting") this.#reject(error);
      else this.#parts.log.error(`${capitalised((error as Error).message)}.`);
    }
    if (this.#phase !== "running") return;
    this.#report(child);
    this.#advance();
  }

  /** Passes on the waiting connections, and starts the next new member if it is its turn. */
  #advance(): void {
    this.#parts.changed();
    if (this.members.length === 0) this.#parts.stop("all members have left the cluster");
    const next = this.#all.find(({ hasStarted, state }) => !hasStarted && state !== "left");
    if (next?.state === "new" && this.members.some(({ position }) => position)) next.start();
  }

  /** Stores whether a member belongs to the cluster. */
  #record({ index, state, position }: Child): void {
    const { folder, log } = this.#parts;
    if (state === "left") {
      const unused = folder && { unusedDirectory: folder.noteLeft(index) };
      log.warn(
        "The member has left the cluster. It joins again at the next start, unless you lower --members.",
        { local_member: index, ...unused },
      );
    } else if (position !== undefined) folder?.notePlaced(index);
  }

  /** Throws CannotServeError if the server cannot start. */
  #checkStart({ index, failure, position }: Child): void {
    const { machine } = this.#parts.plan;
    if (failure !== undefined) throw new CannotServeError(failure);
    const expected = position === undefined ? [] : this.#membersInTopology(index, position);
    const needed = Math.max(-1, ...expected) + 1;
    if (needed > machine.members) throw tooFewMembers("this machine", needed, machine.members);
    // The previous supervisor may have been killed before it recorded that a member had joined.
    const unrecorded = this.#all.filter(
      (child) => expected.includes(child.index) && !this.#first.includes(child),
    );
    this.#first.push(...unrecorded);
    for (const child of unrecorded) child.start();
    // The other machines of a cluster may start much later.
    const isUp = (child: Child) =>
      child.state === "left" || (machine.isAlone ? child.state === "ready" : child.isListening);
    if (!this.#first.every(isUp)) return;
    this.#resolve();
  }

  /** Returns the numbers of the members that the cluster's topology expects on this machine. */
  #membersInTopology(index: number, { address, rackMates }: Position): number[] {
    const { machine } = this.#parts.plan;
    const offset = memberPeerAddress({ ...address, port: 0 }, index, machine).port;
    const first = { ...address, port: address.port - offset };
    const mates = rackMates.map((mate) => ({ address: mate }));
    const indexes = Array.from({ length: MAX_MEMBERS_PER_MACHINE }, (_, other) => other);
    return indexes.filter((other) => findAt(mates, memberPeerAddress(first, other, machine)));
  }

  /** Logs a member's failure once, however often its restart fails. */
  #report(child: Child): void {
    const { index, failure } = child;
    if (failure !== undefined && failure !== this.#reported.get(child)) {
      this.#parts.log.error(
        `${capitalised(failure)}. The supervisor keeps trying, and the server is not ready until the member stays up.`,
        { local_member: index },
      );
    }
    this.#reported.set(child, failure);
  }
}
