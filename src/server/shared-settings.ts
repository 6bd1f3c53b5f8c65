/**
 * Replicates the values that CONFIG SET gives to cluster-wide settings. For each setting, the last
 * write wins. A member sends the values that it knows to each member that connects, so they last
 * for as long as any member runs. A request is an encoded RecordSet, whose values are JSON.
 */
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import { ownValue } from "../base/own-value.ts";
import type { Runtime } from "../base/runtime.ts";
import type { Setting } from "../base/settings/setting.ts";
import { SETTINGS, type SettingName, type SettingValues } from "../base/settings/setting-table.ts";
import { SettingError, type Settings } from "../base/settings/settings.ts";
import { broadcast } from "../ring/commands/broadcast.ts";
import type { RingLinks } from "../ring/peers/ring-links.ts";
import { RecordSet } from "../ring/records/record-set.ts";
import { REQUEST_KIND, type RingPort } from "../ring/ring-api.ts";

export interface SharedSettingsParts {
  readonly ring: RingPort & Pick<RingLinks, "onMembers">;
  readonly settings: Settings;
  readonly runtime: Pick<Runtime, "now">;
  readonly log: Logger;
}

const sharedSetting = (name: string): Setting | undefined => {
  const setting: Setting | undefined = ownValue(SETTINGS, name);
  return setting?.isClusterWide === true ? setting : undefined;
};

export class SharedSettings {
  readonly #parts: SharedSettingsParts;
  readonly #records = new RecordSet();

  constructor(parts: SharedSettingsParts) {
    this.#parts = parts;
    const { ring, settings } = parts;
    ring.onRequest(REQUEST_KIND.settings, ({ body }) => {
      this.#merge(body);
      return new Uint8Array(0);
    });
    ring.onMembers(({ kind, member }) => {
      if (kind !== "up" || this.#records.live.length === 0) return;
      const timeoutMs = settings.get("requestTimeoutMs");
      // After a failure, the member receives the values when it connects again.
      ring
        .request(member, REQUEST_KIND.settings, this.#records.encode(), timeoutMs)
        .catch(() => {});
    });
  }

  /**
   * Sends the cluster-wide settings among `changes`, which this member has already applied. Resolves
   * when the reachable members have applied them too. Returns undefined if there are none.
   */
  share(changes: Partial<SettingValues>): Promise<unknown> | undefined {
    const { ring, settings, runtime } = this.#parts;
    const shared = Object.entries(changes).filter(([name]) => sharedSetting(name) !== undefined);
    if (shared.length === 0) return undefined;
    const stamp = this.#records.nextStamp(runtime.now());
    for (const [name, value] of shared) {
      this.#records.put(name, stamp, fromLatin1(JSON.stringify(value)));
    }
    const timeoutMs = settings.get("requestTimeoutMs");
    return broadcast(ring, REQUEST_KIND.settings, this.#records.encode(), timeoutMs);
  }

  #merge(encoded: Uint8Array): void {
    const { settings, log } = this.#parts;
    const known = new Set(this.#records.live);
    this.#records.merge(encoded);
    for (const record of this.#records.live) {
      const setting = sharedSetting(record.name);
      if (setting === undefined || known.has(record)) continue;
      const name = record.name as SettingName;
      const value = JSON.parse(latin1(record.value));
      if (value === settings.get(name)) continue;
      const fields = { setting: setting.flag ?? name, value };
      try {
        settings.set(name, value);
        log.info("A setting was changed by CONFIG SET on another member.", fields);
      } catch (error) {
        if (!(error instanceof SettingError)) throw error;
        log.warn(`This member cannot use a setting of the cluster: ${error.reason}.`, fields);
      }
    }
  }
}
