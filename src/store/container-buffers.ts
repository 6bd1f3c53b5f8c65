/** Lowers the limits for clients and hints, so that their buffers fit into a container's free memory. */
import type { Settings } from "../base/settings/settings.ts";
import type { ContainerMemory } from "./container-limit.ts";
import { besideCommand, bufferBytes } from "./container-sizes.ts";

/** By default, clients may hold at most this share of a container. */
const CLIENTS_SHARE = 1 / 4;
/** However full a container is, a request or a reply may have this size. */
const MIN_BUFFER_BYTES = 8 * 1024 * 1024;
/**
 * The memory to allow for each byte of --in-flight-budget. Strict databases need more, because they
 * copy each write into a batch, into the Raft log and into a buffer for the disk.
 */
const BUDGET_GROWTH = { usual: 2, strict: 8 } as const;
const MIN_BUDGET_BYTES = 4 * 1024 * 1024;

type BufferSetting = "inFlightBudgetBytes" | "maxRequestBytes" | "outputLimitBytes" | "hintBytes";

export class ContainerBuffers {
  readonly #settings: Settings;
  readonly #members: number;
  readonly #hasHints: boolean;
  /** The value that each setting has been given here, and the value that it would have otherwise. */
  readonly #values = new Map<BufferSetting, { imposed: number; usual: number }>();

  /** `members` is the number of nodes that share the container. A standalone node has no hints. */
  constructor(settings: Settings, members: number, hasHints: boolean) {
    this.#settings = settings;
    this.#members = members;
    this.#hasHints = hasHints;
  }

  /** Must be called after each measurement. Without a container, the usual limits apply. */
  fit(container: ContainerMemory | undefined, isStrict: boolean): void {
    const [settings, members] = [this.#settings, this.#members];
    const { limitBytes = Infinity, usedBytes = 0, lowestBytes = Infinity } = container ?? {};
    const freeBytes = besideCommand(limitBytes - usedBytes) / members;
    // Powers of two keep the limits from changing with each measurement.
    const stepBytes = Math.max(MIN_BUFFER_BYTES, 2 ** Math.floor(Math.log2(freeBytes)));
    // A single request or reply may exceed the budget. A request is held twice, and a reply once.
    this.#lower("maxRequestBytes", Math.max(MIN_BUFFER_BYTES, stepBytes / 2));
    this.#lower("outputLimitBytes", stepBytes);
    if (!settings.isExplicit("inFlightBudgetBytes")) {
      const fittingBytes = stepBytes / BUDGET_GROWTH[isStrict ? "strict" : "usual"];
      const shareBytes = (lowestBytes * CLIENTS_SHARE) / members;
      this.#lower(
        "inFlightBudgetBytes",
        Math.min(Math.max(MIN_BUDGET_BYTES, fittingBytes), shareBytes),
      );
    }
    if (this.#hasHints && !settings.isExplicit("hintBytes")) {
      this.#lower("hintBytes", container ? bufferBytes(lowestBytes) / members : Infinity);
    }
  }

  #lower(name: BufferSetting, bytes: number): void {
    const settings = this.#settings;
    // CONFIG REWRITE would store a lowered value in place of that of CONFIG SET.
    if (settings.changed.has(name)) return;
    const [current, before] = [settings.get(name), this.#values.get(name)];
    const usual = before?.imposed === current ? before.usual : current;
    const imposed = bytes < (usual || Infinity) ? Math.floor(bytes) : usual;
    this.#values.set(name, { imposed, usual });
    settings.impose(name, imposed);
  }
}
