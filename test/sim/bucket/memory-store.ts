// An object store in memory, and the faulty connection through which a process uses it.
import { crc32 } from "../../../src/base/crc32.ts";
import { RingletError } from "../../../src/base/errors.ts";
import type { ListedObject, ListOptions, ObjectStore } from "../../../src/bucket/object-store.ts";
import type { Sealer } from "../../../src/bucket/sealer.ts";
import type { SimProcess } from "../../../src/sim/process.ts";
import { hashText, type Random } from "../../../src/sim/random.ts";
import type { World } from "../../../src/sim/world.ts";

export type Method = "create" | "put" | "get" | "list" | "delete";

const TIMEOUT_MS = 3000;
const SLOW_MS = 2500;
const LATE_MS = 60_000;

export class StoreConnection implements ObjectStore {
  readonly url = "s3://simulated/data";
  readonly #world: World;
  readonly #process: SimProcess;
  readonly #objects: Map<string, Uint8Array>;
  readonly #random: Random;
  /** The share of requests that fail. As many again are slow in each direction. */
  roughness = 0;
  /** The longest normal delay in each direction, in ms. */
  latencyMs = 60;
  /** Until this simulated time, all requests fail, or all but the reads. */
  downUntil = 0;
  readOnlyUntil = 0;
  /** Sees each request before it is sent, and returns an additional delay in ms. */
  intercept: (method: Method, name: string, body?: Uint8Array) => number = () => 0;

  /** The connections to one bucket share `objects`. */
  constructor(world: World, process: SimProcess, objects: Map<string, Uint8Array>) {
    this.#world = world;
    this.#process = process;
    this.#objects = objects;
    this.#random = world.random.fork(`store ${process.name}`);
  }

  get isUp(): boolean {
    return this.#world.nowMs >= Math.max(this.downUntil, this.readOnlyUntil);
  }

  create(name: string, body: Uint8Array): Promise<boolean> {
    return this.#request("create", name, body, () => {
      if (this.#objects.has(name)) return false;
      this.#objects.set(name, body);
      return true;
    });
  }

  put(name: string, body: Uint8Array): Promise<void> {
    return this.#request("put", name, body, () => void this.#objects.set(name, body));
  }

  get(name: string): Promise<Uint8Array | undefined> {
    return this.#request("get", name, undefined, () => this.#objects.get(name));
  }

  list(prefix: string, { after = "", limit }: ListOptions = {}): Promise<ListedObject[]> {
    return this.#request("list", prefix, undefined, () =>
      [...this.#objects.keys()]
        .filter((name) => name > after && name.startsWith(prefix))
        .sort()
        .slice(0, limit)
        .map((name) => ({ name, bytes: this.#objects.get(name)!.length })),
    );
  }

  delete(name: string): Promise<void> {
    return this.#request("delete", name, undefined, () => {
      if (this.#objects.delete(name)) this.#world.sometimes.hit("object deleted");
    });
  }

  #request<T>(
    method: Method,
    name: string,
    body: Uint8Array | undefined,
    apply: () => T,
  ): Promise<T> {
    const world = this.#world;
    const random = this.#random;
    const isRead = method === "get" || method === "list";
    const isDown = world.nowMs < Math.max(this.downUntil, isRead ? 0 : this.readOnlyUntil);
    const luck = random.fraction() / this.roughness;
    const heldMs = this.intercept(method, name, body);
    const delay = (isSlow: boolean) => random.between(0, isSlow ? SLOW_MS : this.latencyMs);
    return new Promise((resolve, reject) => {
      if (isDown || luck < 1) {
        const fail = () => reject(new RingletError("BUCKET_UNAVAILABLE", "The request timed out."));
        world.schedule(TIMEOUT_MS, "timeout", fail, this.#process);
        if (isDown || isRead || luck < 0.3) return;
        const isLate = luck > 0.7;
        world.sometimes.hit(isLate ? "late request" : "lost reply");
        world.schedule(
          heldMs + (isLate ? random.between(0, LATE_MS) : delay(false)),
          method,
          apply,
        );
        return;
      }
      world.schedule(heldMs + delay(luck < 2), method, () => {
        const result = apply();
        world.schedule(delay(luck >= 2 && luck < 3), "reply", () => resolve(result), this.#process);
      });
    });
  }
}

const CHECKSUM_BYTES = 4;

/** Adds a checksum that depends on the name. It does not compress. */
export class PlainSealer implements Sealer {
  async seal(name: string, parts: readonly Uint8Array[]): Promise<Uint8Array> {
    const sealed = new Uint8Array(parts.reduce((sum, { length }) => sum + length, CHECKSUM_BYTES));
    let at = CHECKSUM_BYTES;
    for (const part of parts) {
      sealed.set(part, at);
      at += part.length;
    }
    new DataView(sealed.buffer).setUint32(0, checksum(name, sealed));
    return sealed;
  }

  sealUncompressed(name: string, contents: Uint8Array): Promise<Uint8Array> {
    return this.seal(name, [contents]);
  }

  async open(name: string, sealed: Uint8Array): Promise<Uint8Array> {
    const view = new DataView(sealed.buffer, sealed.byteOffset, sealed.length);
    if (sealed.length < CHECKSUM_BYTES || view.getUint32(0) !== checksum(name, sealed)) {
      throw new RingletError("BUCKET_DAMAGED", "The checksum is wrong.");
    }
    return sealed.subarray(CHECKSUM_BYTES);
  }
}

const checksum = (name: string, sealed: Uint8Array) =>
  crc32(sealed.subarray(CHECKSUM_BYTES), hashText(name, 0));
