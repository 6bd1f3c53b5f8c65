/**
 * Replicates the values that CONFIG SET gives to cluster-wide settings. For each setting, the last
 * write wins. A member stores the values on disk, and sends them to each member that connects and
 * to one other member every few seconds. A request is an encoded RecordSet, whose values are JSON.
 *
 * ReplicatedRecords does the same job with other requests, which older members would misread.
 */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import { ownValue } from "../base/own-value.ts";
import type { Runtime } from "../base/runtime.ts";
import { isSharedByOneServer } from "../base/settings/one-server.ts";
import type { Setting } from "../base/settings/setting.ts";
import { SETTINGS, type SettingName, type SettingValues } from "../base/settings/setting-table.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { broadcast, otherMembers } from "../ring/commands/broadcast.ts";
import type { RingLinks } from "../ring/peers/ring-links.ts";
import type { Member } from "../ring/placement/topology.ts";
import { RecordSet } from "../ring/replicated-metadata/record-set.ts";
import { REQUEST_KIND, type RingPort } from "../ring/ring-api.ts";
import { AREA, type Persistence } from "../store/persistence.ts";
import type { Machine } from "./machine.ts";

export interface SharedSettingsParts {
  readonly ring: RingPort & Pick<RingLinks, "onMembers">;
  readonly settings: Settings;
  readonly runtime: Pick<Runtime, "now" | "monotonic">;
  readonly log: Logger;
  readonly state: { readonly machine: Pick<Machine, "apply" | "maxMemoryBytes"> | undefined };
}

const DISK_KEY = Uint8Array.of(AREA.settings);
const SEND_EVERY_MS = 3000;
const FROM_MEMBER = "A setting was changed by CONFIG SET on another member.";
const FROM_DISK =
  "A cluster-wide setting has the value of an earlier CONFIG SET, which takes precedence over flags and the configuration file. To change it, run CONFIG SET again.";

export class SharedSettings {
  readonly #parts: SharedSettingsParts;
  readonly #records = new RecordSet();
  #persistence: Persistence | undefined;
  #sentAt = 0;
  #turn = 0;

  constructor(parts: SharedSettingsParts) {
    this.#parts = parts;
    parts.ring.onRequest(REQUEST_KIND.settings, async ({ body }) => {
      if (this.#merge(body, FROM_MEMBER)) await this.#save();
      return new Uint8Array(0);
    });
    parts.ring.onMembers(({ kind, member }) => {
      if (kind === "up") this.#send(member);
    });
  }

  /** Applies the stored values, and stores all later changes. */
  async persistIn(persistence: Persistence): Promise<void> {
    const stored = await persistence.get(DISK_KEY);
    if (stored !== undefined) this.#merge(stored, FROM_DISK);
    this.#persistence = persistence;
  }

  /** Applies `maxmemory` again, once a member of `--members` can compute its share. */
  applyToMachine(): void {
    const record = this.#records.live.find(({ name }) => name === "maxMemoryBytes");
    if (record !== undefined) this.#apply(record);
  }

  /** Sends the values to the next member if that is due, in case an earlier request has failed. */
  tick(): void {
    const { ring, runtime } = this.#parts;
    if (this.#records.digest === 0n || runtime.monotonic() - this.#sentAt < SEND_EVERY_MS) return;
    this.#sentAt = runtime.monotonic();
    const others = otherMembers(ring);
    if (others.length > 0) this.#send(others[this.#turn++ % others.length]!);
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
      this.#records.put(name, stamp, fromLatin1(JSON.stringify(value)));
    }
    const timeoutMs = settings.get("requestTimeoutMs");
    const sent = broadcast(ring, REQUEST_KIND.settings, this.#records.encode(), timeoutMs);
    return Promise.all([this.#save(), sent]).then(([isStored]) => isStored);
  }

  #send(member: Member): void {
    if (this.#records.live.length === 0) return;
    const { ring, settings } = this.#parts;
    const timeoutMs = settings.get("requestTimeoutMs");
    ring.request(member, REQUEST_KIND.settings, this.#records.encode(), timeoutMs).catch(() => {});
  }

  async #save(): Promise<boolean> {
    const value = this.#records.encode();
    try {
      await this.#persistence?.write([{ kind: "put", key: DISK_KEY, value }], true);
      return true;
    } catch (error) {
      const fields = { error: String(error) };
      this.#parts.log.warn("Could not write the cluster-wide settings to disk.", fields);
      return false;
    }
  }

  /** Applies the newer values, and logs each with `message`. Returns false if there are none. */
  #merge(encoded: Uint8Array, message: string): boolean {
    const known = new Set(this.#records.live);
    if (!this.#records.merge(encoded)) return false;
    for (const record of this.#records.live) if (!known.has(record)) this.#apply(record, message);
    return true;
  }

  #apply(record: { readonly name: string; readonly value: Uint8Array }, message?: string): void {
    const { settings, log, state } = this.#parts;
    const setting = this.#shared(record.name);
    if (setting === undefined) return;
    const name = record.name as SettingName;
    const value = JSON.parse(latin1(record.value));
    const isMemory = name === "maxMemoryBytes";
    const machine = isMemory ? state.machine : undefined;
    const before = machine?.maxMemoryBytes ?? settings.get(name);
    // Even an unchanged maxmemory turns off the limit that is derived from a container.
    if (value === before && !isMemory) return;
    const fields = { setting: setting.flag ?? name, value };
    try {
      const isOverride = message === FROM_DISK && before !== settings.defaultOf(name);
      if (machine === undefined) settings.set(name, value);
      else machine.apply({ [name]: value });
      if (message !== undefined && value !== before)
        log[isOverride ? "warn" : "info"](message, fields);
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
