/**
 * Exposes a node's current settings to its doors. Settings that are read for every chunk of input
 * are cached in fields, because looking up a setting by name takes as long as a short command. So
 * does reading a property of an object literal that has getters.
 */
import type { Settings } from "../base/settings/settings.ts";
import type { MemoryShare } from "../base/shared-memory.ts";
import type { RespDoorLimits } from "./resp/door.ts";

export class DoorLimits implements RespDoorLimits {
  readonly #settings: Settings;
  readonly #share: MemoryShare | undefined;
  #budgetBytes = 0;
  outputLimitBytes = 0;
  commandsPerSecond = 0;
  bytesPerSecond = 0;

  constructor(settings: Settings, share: MemoryShare | undefined) {
    this.#settings = settings;
    this.#share = share;
    const read = (): void => {
      this.outputLimitBytes = settings.get("outputLimitBytes") || Infinity;
      this.#budgetBytes = settings.get("inFlightBudgetBytes");
      this.commandsPerSecond = settings.get("clientCommandsPerSecond");
      this.bytesPerSecond = settings.get("clientBytesPerSecond");
    };
    read();
    settings.onChange("outputLimitBytes", read);
    settings.onChange("inFlightBudgetBytes", read);
    settings.onChange("clientCommandsPerSecond", read);
    settings.onChange("clientBytesPerSecond", read);
  }

  get maxClients(): number {
    return this.#settings.get("maxClients");
  }
  get maxRequestBytes(): number {
    return this.#settings.get("maxRequestBytes");
  }
  get inFlightBudgetBytes(): number {
    return Math.min(this.#budgetBytes, this.#share?.clientBudget ?? Infinity);
  }
  get stalledRequestMs(): number {
    return this.#settings.get("stalledRequestMs");
  }
  get idleTimeoutMs(): number {
    return this.#settings.get("idleTimeoutSeconds") * 1000;
  }
  get protectedMode(): boolean {
    return this.#settings.get("protectedMode");
  }
  get clientsPerAddress(): number {
    return this.#settings.get("clientsPerAddress") || Infinity;
  }
  get burstMs(): number {
    return this.#settings.get("clientBurstMs");
  }
}
