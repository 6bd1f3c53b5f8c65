// A process with a bucket, whose monotonic clock can run at a wrong rate and can be suspended.
import type { Logger } from "../../../src/base/logger.ts";
import type { Runtime, Timer } from "../../../src/base/runtime.ts";
import { Bucket, type BucketParts } from "../../../src/bucket/bucket.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import type { World } from "../../../src/sim/world.ts";
import { PlainSealer, StoreConnection } from "./memory-store.ts";

export interface MachineOptions {
  /** The speed of the monotonic clock. */
  readonly rate?: number | undefined;
  readonly sizes?: BucketParts["sizes"];
  readonly log?: Logger | undefined;
}

export class Machine implements Runtime {
  readonly process: SimProcess;
  readonly store: StoreConnection;
  readonly bucket: Bucket;
  readonly #world: World;
  readonly #rate: number;
  #suspendedMs = 0;

  constructor(
    world: World,
    name: string,
    objects: Map<string, Uint8Array>,
    options: MachineOptions = {},
  ) {
    const { rate = 1, sizes, log } = options;
    this.#world = world;
    this.#rate = rate;
    this.process = world.process(name);
    this.store = new StoreConnection(world, this.process, objects);
    this.bucket = new Bucket({
      store: this.store,
      sealer: new PlainSealer(),
      runtime: this,
      sizes,
      log,
    });
  }

  now(): number {
    return this.process.now();
  }

  monotonic(): number {
    return (this.process.monotonic() - this.#suspendedMs) * this.#rate;
  }

  randomBytes(length: number): Uint8Array {
    return this.process.randomBytes(length);
  }

  after(delayMs: number, task: () => void): Timer {
    return this.process.after(delayMs / this.#rate, task);
  }

  every(periodMs: number, task: () => void): Timer {
    return this.process.every(periodMs / this.#rate, task);
  }

  endOfTurn(task: () => void): void {
    this.process.endOfTurn(task);
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Pauses the process. A suspension also stops its monotonic clock. */
  freeze(ms: number, isSuspension = false): void {
    if (this.process.isPaused) return;
    this.process.pause();
    this.#world.schedule(ms, "thaw", () => {
      if (isSuspension) this.#suspendedMs += ms;
      this.process.resume();
    });
  }
}
