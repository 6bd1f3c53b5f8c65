/**
 * Replicates the values of cluster-wide settings. For each setting, the last write wins. A member
 * stores the values on disk, and sends them to each member that connects and to one other member
 * every few seconds. Requests and responses are an encoded RecordSet, whose values are JSON.
 * Release 0.9.0 responds with no bytes.
 *
 * A value comes from CONFIG SET, or from a member whose configuration differs from the record of its
 * last start. The set also has the history (configured-changes.ts) of each configured setting.
 *
 * ReplicatedRecords does the same job with other requests, which release 0.9.0 would misread.
 */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import { ownValue } from "../base/own-value.ts";
import type { Runtime } from "../base/runtime.ts";
import { isSharedByOneServer, ONE_SERVER_SETTINGS } from "../base/settings/one-server.ts";
import type { Setting } from "../base/settings/setting.ts";
import {
  SETTINGS,
  type SettingName,
  type SettingValues,
  settingNames,
} from "../base/settings/setting-table.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import type { RingLinks } from "../cluster/peers/ring-links.ts";
import type { Member } from "../cluster/placement/topology.ts";
import { broadcast, otherMembers } from "../cluster/quorum/broadcast.ts";
import { isMajority } from "../cluster/quorum/levels.ts";
import { RecordSet } from "../cluster/replicated-metadata/record-set.ts";
import { REQUEST_KIND, type RingPort } from "../cluster/ring-api.ts";
import { AREA, type Persistence } from "../store/persistence.ts";
import {
  ABSENT,
  type ConfiguredChange,
  settingsContradiction,
  wasApplied,
  withChange,
} from "./configured-changes.ts";
import type { Machine } from "./machine.ts";

export interface SharedSettingsParts {
  readonly ring: RingPort & Pick<RingLinks, "onMembers">;
  readonly settings: Settings;
  readonly runtime: Pick<Runtime, "now" | "monotonic">;
  readonly log: Logger;
  readonly state: { readonly machine: Pick<Machine, "apply" | "maxMemoryBytes"> | undefined };
}

/** What a member stores about its configuration. */
interface StartRecord {
  /** The configured values that the cluster reflects, as JSON. */
  readonly values: Record<string, string>;
  /** The settings whose configured values the cluster has never applied. */
  unapplied: readonly SettingName[];
}

const DISK_KEY = Uint8Array.of(AREA.settings);
const START_KEY = Uint8Array.of(AREA.settings, 1);
const SEND_EVERY_MS = 3000;
const FROM_MEMBER = "A cluster-wide setting was changed on another member.";
const FROM_DISK = "A cluster-wide setting has the value that the cluster has stored.";
const RECORDED = settingNames.filter(
  (name) => (SETTINGS[name] as Setting).isClusterWide || ONE_SERVER_SETTINGS.includes(name),
);

const historyName = (name: string): string => `history of ${name}`;

export class SharedSettings {
  readonly #parts: SharedSettingsParts;
  readonly #records = new RecordSet();
  #persistence: Persistence | undefined;
  #start: StartRecord = { values: {}, unapplied: [] };
  /** The changes of the configuration that are in effect only on this member so far. */
  readonly #changes = new Map<SettingName, ConfiguredChange>();
  /** The members that have responded. Undefined unless this member is waiting for a majority. */
  #heard: Set<Member> | undefined;
  #sentAt = 0;
  #turn = 0;

  constructor(parts: SharedSettingsParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.settings, async ({ body }) => {
      if (this.#merge(body, FROM_MEMBER)) await this.#save();
      return this.#records.encode();
    });
    parts.ring.onMembers(({ kind, member }) => {
      if (kind === "up") this.#send(member);
    });
  }

  /**
   * Applies the stored values, except where the configuration has changed since the last start, and
   * stores all later changes.
   */
  async open(persistence: Persistence | undefined): Promise<void> {
    const { settings } = this.#parts;
    const stored = await persistence?.get(DISK_KEY);
    const recorded = await persistence?.get(START_KEY);
    const configured = RECORDED.filter((name) => this.#configured(name) !== ABSENT);
    const values = Object.fromEntries(configured.map((name) => [name, this.#configured(name)]));
    this.#start = recorded ? JSON.parse(latin1(recorded)) : { values, unapplied: configured };
    this.#persistence = persistence;
    if (stored !== undefined) this.#records.merge(stored);
    const hasChanged = this.#compare();
    for (const record of this.#records.live) this.#apply(record, FROM_DISK);
    if (recorded === undefined || hasChanged) void this.#save();
    settings.onReconfigure.push((cause) => {
      const waiting = new Set(this.#changes.keys());
      if (!this.#compare()) return;
      for (const name of cause === "rewrite" ? this.#changes.keys() : []) {
        if (!waiting.has(name)) this.#finish(name);
      }
      void this.#save();
      for (const member of otherMembers(this.#parts.ring)) this.#send(member);
    });
  }

  #configured(name: SettingName): string {
    return JSON.stringify(this.#parts.settings.configured[name]) ?? ABSENT;
  }

  /** Finds the settings that differ from the record. Returns false if there are none. */
  #compare(): boolean {
    const { settings } = this.#parts;
    let hasChanged = false;
    for (const name of RECORDED) {
      const change = { from: this.#start.values[name] ?? ABSENT, to: this.#configured(name) };
      this.#changes.delete(name);
      if (change.from === change.to) continue;
      hasChanged = true;
      // Shards hold different keys, so each can have its own limit until CONFIG SET sets one for all.
      const isOfShard =
        name === "maxMemoryBytes" && settings.get("strictShards") && !this.#valueOf(name);
      if (this.#shared(name) === undefined || isOfShard) this.#start.values[name] = change.to;
      else this.#changes.set(name, change);
    }
    this.#dropApplied();
    if (this.#changes.size + this.#start.unapplied.length > 0) this.#heard = new Set();
    return hasChanged;
  }

  /** Follows the cluster where another member has already made the same change. */
  #dropApplied(): void {
    for (const [name, change] of this.#changes) {
      if (wasApplied(this.#historyOf(name), change)) this.#follow(name);
    }
  }

  #follow(name: SettingName): void {
    this.#finish(name);
    const record = this.#records.get(name);
    if (record !== undefined) this.#apply(record, FROM_DISK);
  }

  /** Records a change of the configuration, on this member and in the cluster's history. */
  #finish(name: SettingName): void {
    const change = this.#changes.get(name);
    if (change === undefined) return;
    this.#changes.delete(name);
    this.#start.values[name] = change.to;
    this.#start.unapplied = this.#start.unapplied.filter((other) => other !== name);
    const history = this.#historyOf(name);
    if (wasApplied(history, change)) return;
    this.#put(historyName(name), JSON.stringify(withChange(history, change)));
  }

  /** Applies the changes to the cluster, once a majority has shown what it has already applied. */
  #shareChanges(): void {
    const { ring, log } = this.#parts;
    if (this.#heard === undefined) return;
    if (!isMajority(this.#heard.size + 1, ring.topology.members.length)) return;
    this.#heard = undefined;
    for (const [name, { from, to }] of this.#changes) {
      // A removed flag takes back only its own value, and then each member uses its configuration.
      const isFromFlag = this.#valueOf(name) === from && this.#historyOf(name).at(-1) === from;
      if (to !== ABSENT || isFromFlag) this.#put(name, to);
      this.#follow(name);
    }
    this.#dropAgreed();
    const { contradiction } = this;
    if (contradiction !== undefined) log.warn(`This member ${contradiction}.`);
    void this.#save();
    for (const member of otherMembers(ring)) this.#send(member);
  }

  /** Forgets the unapplied values that do not contradict the cluster, which may change them later. */
  #dropAgreed(): void {
    if (this.#heard !== undefined) return;
    this.#start.unapplied = this.#start.unapplied.filter((name) => this.#contradicts(name));
  }

  #contradicts(name: SettingName): boolean {
    const [value, own] = [this.#valueOf(name), this.#configured(name)];
    return this.#shared(name) !== undefined && value !== ABSENT && own !== ABSENT && value !== own;
  }

  /** Describes the configured values that were never applied, as a clause that continues "The node …". */
  get contradiction(): string | undefined {
    const names = this.#start.unapplied.filter((name) => this.#contradicts(name));
    const { configured } = this.#parts.settings;
    return settingsContradiction(
      "cluster",
      names.map((name) => [name, JSON.parse(this.#valueOf(name)), configured[name]]),
    );
  }

  /** Returns the JSON of a record, or ABSENT. */
  #valueOf(name: string): string {
    const record = this.#records.get(name);
    return record === undefined ? ABSENT : latin1(record.value);
  }

  #historyOf(name: string): string[] {
    return JSON.parse(this.#valueOf(historyName(name)) || "[]");
  }

  /** ABSENT deletes the record. */
  #put(name: string, json: string, stamp = this.#records.nextStamp(this.#parts.runtime.now())) {
    this.#records.put(name, stamp, fromLatin1(json));
  }

  /** Applies `maxmemory` again, once a member of `--members` can compute its share. */
  applyToMachine(): void {
    const record = this.#records.live.find(({ name }) => name === "maxMemoryBytes");
    if (record !== undefined) this.#apply(record);
  }

  /** Sends the values to the next member if that is due, in case an earlier request has failed. */
  tick(): void {
    const { ring, runtime } = this.#parts;
    this.#shareChanges();
    if (!this.#hasToSend || runtime.monotonic() - this.#sentAt < SEND_EVERY_MS) return;
    this.#sentAt = runtime.monotonic();
    const others = otherMembers(ring);
    if (others.length > 0) this.#send(others[this.#turn++ % others.length]!);
  }

  get #hasToSend(): boolean {
    return this.#records.size !== 0 || this.#heard !== undefined;
  }

  /**
   * Sends the cluster-wide settings among `changes`, which this member has already applied. Resolves
   * when the reachable members have applied them too: to false if this member could not store them.
   * Returns undefined if there are none.
   */
  share(changes: Partial<SettingValues>): Promise<boolean> | undefined {
    const { ring, settings, runtime } = this.#parts;
    const shared = Object.entries(changes).filter(([name]) => this.#shared(name) !== undefined);
    if (shared.length === 0) return undefined;
    const stamp = this.#records.nextStamp(runtime.now());
    for (const [name, value] of shared) {
      this.#finish(name as SettingName);
      this.#put(name, JSON.stringify(value), stamp);
    }
    this.#dropAgreed();
    const timeoutMs = settings.get("requestTimeoutMs");
    const sent = broadcast(ring, REQUEST_KIND.settings, this.#records.encode(), timeoutMs);
    return Promise.all([this.#save(), sent]).then(([isStored]) => isStored);
  }

  #send(member: Member): void {
    if (!this.#hasToSend) return;
    const { ring, settings } = this.#parts;
    const heard = this.#heard;
    const timeoutMs = settings.get("requestTimeoutMs");
    ring
      .request(member, REQUEST_KIND.settings, this.#records.encode(), timeoutMs)
      .then((body) => {
        if (body.length > 0 && this.#merge(body, FROM_MEMBER)) void this.#save();
        heard?.add(member);
        this.#shareChanges();
      })
      .catch(() => {});
  }

  /** Stores the values and the StartRecord atomically, so that a crash cannot separate them. */
  async #save(): Promise<boolean> {
    const start = fromLatin1(JSON.stringify(this.#start));
    try {
      await this.#persistence?.write(
        [
          { kind: "put", key: DISK_KEY, value: this.#records.encode() },
          { kind: "put", key: START_KEY, value: start },
        ],
        true,
      );
      return true;
    } catch (error) {
      const fields = { error: String(error) };
      this.#parts.log.warn("Could not write the cluster-wide settings to disk.", fields);
      return false;
    }
  }

  /** Applies the newer values, and logs each with `message`. Returns false if there are none. */
  #merge(encoded: Uint8Array, message: string): boolean {
    const known = new Set(this.#records.all);
    if (!this.#records.merge(encoded)) return false;
    for (const record of this.#records.all) if (!known.has(record)) this.#apply(record, message);
    this.#dropApplied();
    this.#dropAgreed();
    return true;
  }

  /** Without a value in the record, the member returns to its own configuration. */
  #apply(record: { readonly name: string; readonly value: Uint8Array }, message?: string): void {
    const { settings, log, state } = this.#parts;
    const setting = this.#shared(record.name);
    const name = record.name as SettingName;
    if (setting === undefined || this.#changes.has(name)) return;
    const json = latin1(record.value) || this.#configured(name);
    const value = json === ABSENT ? settings.defaultOf(name) : JSON.parse(json);
    const isMemory = name === "maxMemoryBytes";
    const machine = isMemory ? state.machine : undefined;
    const before = machine?.maxMemoryBytes ?? settings.get(name);
    // Even an unchanged maxmemory of 0 turns off the limit that is derived from a container.
    if (value === before && !isMemory) return;
    const fields = { setting: setting.flag ?? name, value };
    try {
      if (machine === undefined) settings.set(name, value);
      else machine.apply({ [name]: value });
      if (json === ABSENT) {
        settings.markDefault(name);
        settings.changed.delete(name);
      }
      if (message !== undefined && value !== before) log.info(message, fields);
    } catch (error) {
      if (!(error instanceof SettingError)) throw error;
      log.warn(`This member cannot use a setting of the cluster: ${error.reason}.`, fields);
    }
  }

  /** Returns undefined if a setting is not cluster-wide on this member. */
  #shared(name: string): Setting | undefined {
    const setting: Setting | undefined = ownValue(SETTINGS, name);
    const isShared = setting?.isClusterWide || isSharedByOneServer(this.#parts.settings, name);
    return isShared ? setting : undefined;
  }
}
