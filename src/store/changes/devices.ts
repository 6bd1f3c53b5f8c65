/**
 * The records of the devices of offline pages: the number of each device's last write, and its
 * rejected writes. The records are not keys, so clients, flushes and eviction cannot reach them.
 *
 * In strict databases the table is part of the replicated state, so every result must depend only
 * on the steps. A standalone node appends each change to the disk entry that has the write's
 * effects. Such a frame has a u8 kind and a u64 revision after its header, and then the fields that
 * load() reads.
 */
import { type Advice, flagName } from "../../base/advice.ts";
import { FieldReader, FieldWriter } from "../../base/fields.ts";
import { joined } from "../../codec/concat.ts";
import { FRAME_BYTES, newFrame } from "../../link/frame.ts";
import type { ChangeFeed } from "./feed.ts";
import { MAX_UNCONFIRMED_WRITES, SYNC_ERROR } from "./sync-protocol.ts";

/** The type of the frames that hold device records. They occur only in files and snapshots. */
export const DEVICE_FRAME = 0x3d;

export interface DeviceLimits {
  /** The maximum number of devices of one ticket subject. */
  readonly perSubject: number;
  /** The maximum number of all devices. */
  readonly total: number;
}

/** A request of a page that concerns its device. */
export interface DeviceStep {
  readonly id: string;
  /** Identifies the ticket's subject. Empty if there is no ticket or no subject. */
  readonly owner: string;
  readonly database: number;
  /** The number of a write, or 0 if the step only checks or registers the device. */
  readonly number: number;
  /** The number of the last write whose outcome the page has stored. */
  readonly confirmed: number;
  /** True if an unknown device is registered. */
  readonly isNew: boolean;
  /** The error of a write that is rejected without running. Empty for any other step. */
  readonly refusal: Uint8Array;
  readonly limits: DeviceLimits;
}

export interface Rejection {
  readonly number: number;
  /** The first error of the write, without the leading "-". */
  readonly error: Uint8Array;
  /** The number of the write's commands that ran without an error. */
  readonly succeeded: number;
}

export interface Device {
  readonly id: string;
  readonly owner: string;
  readonly database: number;
  /** The number of the last write that has run or was rejected. */
  readonly applied: number;
  /** The rejections that the page has not confirmed, oldest first. */
  readonly rejections: readonly Rejection[];
}

const KIND = { base: 0, device: 1, write: 2, forget: 3 } as const;
/** The memory that a record and a rejection are counted with, in addition to their texts. */
const RECORD_BYTES = 256;
const REJECTION_BYTES = 128;
/** The average size that the records may have if there are as many devices as the limit allows. */
const AVERAGE_BYTES = 1024;
/** The size that the table may always have. It fits several devices whose writes all fail. */
const MIN_TABLE_BYTES = 1024 * 1024;
const MAX_ERROR_BYTES = 512;
/** The size of one part of a snapshot. */
const PART_BYTES = 128 * 1024;
const TEXT = new TextEncoder();
const MINUS = 45;

interface Owner {
  /** Ordered from least to most recently written. */
  readonly ids: Set<string>;
  bytes: number;
}

export class DeviceTable {
  /** The highest database that a device has ever had. */
  lastDatabase = 0;
  /** Ordered from least to most recently written. */
  readonly #devices = new Map<string, Device>();
  readonly #owners = new Map<string, Owner>();
  readonly #watchers = new Map<string, Set<() => void>>();
  readonly #journal: ((frame: Uint8Array) => void) | undefined;
  readonly #advice: Advice | undefined;
  #bytes = 0;
  /** Counts the changes, so that a change that a snapshot includes is not loaded again. */
  #revision = 0;

  /** `journal` receives a frame for each change. */
  constructor(journal?: (frame: Uint8Array) => void, advice?: Advice) {
    this.#advice = advice;
    this.#journal = journal;
  }

  /** True once a device has been registered. */
  get isUsed(): boolean {
    return this.#revision !== 0;
  }

  get(id: string): Device | undefined {
    return this.#devices.get(id);
  }

  /** Calls `listener` after each change of a device. Returns a function that removes it. */
  watch(id: string, listener: () => void): () => void {
    const listeners = this.#watchers.get(id) ?? new Set();
    this.#watchers.set(id, listeners.add(listener));
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#watchers.delete(id);
    };
  }

  /**
   * Starts a step. Returns its RESP3 reply if it is finished. Otherwise the caller must run the
   * write's commands and call finish(), with nothing else in between.
   */
  begin(step: DeviceStep): Uint8Array | undefined {
    const { id, owner, database, number, refusal } = step;
    if (step.isNew && !this.#devices.has(id)) {
      const device = { id, owner, database, applied: 0, rejections: [] };
      this.#put(device);
      this.#record(KIND.device, (fields) => writeDevice(fields, device));
      this.#evictFor(step);
    }
    const error = errorOf(step, this.#devices.get(id), this.#advice);
    if (error !== undefined) return TEXT.encode(`-${error}\r\n`);
    if (number === 0) return TEXT.encode("+OK\r\n");
    if (number > this.#devices.get(id)!.applied) {
      if (refusal.length === 0) return undefined;
      this.#advance(step, [{ number, error: shortened(refusal), succeeded: 0 }]);
    }
    return TEXT.encode("_\r\n");
  }

  /** Records that a write has run. `replies` are the replies of its commands. */
  finish(step: DeviceStep, replies: readonly Uint8Array[]): void {
    const errors = replies.filter((reply) => reply[0] === MINUS);
    const succeeded = replies.length - errors.length;
    const rejections = errors
      .slice(0, 1)
      .map((line) => ({ number: step.number, error: shortened(line.subarray(1, -2)), succeeded }));
    this.#advance(step, rejections);
  }

  #advance(step: DeviceStep, rejections: readonly Rejection[]): void {
    const { id, number, confirmed } = step;
    this.#applyWrite(id, number, confirmed, rejections);
    this.#record(KIND.write, (fields) =>
      writeRejections(fields.text(id).integer(number).integer(confirmed), rejections),
    );
    if (rejections.length !== 0) this.#evictFor(step);
  }

  #applyWrite(id: string, applied: number, confirmed: number, added: readonly Rejection[]): void {
    const device = this.#devices.get(id);
    if (device === undefined) return;
    const unconfirmed = device.rejections.filter(({ number }) => number > confirmed);
    this.#put({ ...device, applied, rejections: [...unconfirmed, ...added] });
  }

  /**
   * Forgets devices other than the step's until the limits hold. For the limit of the whole table,
   * the subject that uses the most memory loses a device, so one subject cannot displace others.
   */
  #evictFor({ id, owner, limits }: DeviceStep): void {
    const { ids } = this.#owners.get(owner)!;
    while (owner !== "" && ids.size > limits.perSubject) this.#forget(ids.values().next().value!);
    const maxBytes = Math.max(MIN_TABLE_BYTES, limits.total * AVERAGE_BYTES);
    while (this.#devices.size > limits.total || this.#bytes > maxBytes) {
      let victim: string | undefined;
      let mostBytes = 0;
      for (const device of this.#devices.values()) {
        const { bytes } = this.#owners.get(device.owner)!;
        if (device.id !== id && bytes > mostBytes) [victim, mostBytes] = [device.id, bytes];
      }
      if (victim === undefined) return;
      this.#forget(victim);
    }
  }

  #forget(id: string): void {
    this.#remove(id);
    this.#record(KIND.forget, (fields) => fields.text(id));
    this.#notify(id);
  }

  #put(device: Device): void {
    this.#remove(device.id);
    this.#devices.set(device.id, device);
    this.lastDatabase = Math.max(this.lastDatabase, device.database);
    const owner = this.#owners.get(device.owner) ?? { ids: new Set(), bytes: 0 };
    this.#owners.set(device.owner, owner);
    owner.ids.add(device.id);
    const bytes = bytesOf(device);
    owner.bytes += bytes;
    this.#bytes += bytes;
    this.#notify(device.id);
  }

  #remove(id: string): void {
    const device = this.#devices.get(id);
    if (device === undefined) return;
    this.#devices.delete(id);
    const owner = this.#owners.get(device.owner)!;
    owner.ids.delete(id);
    const bytes = bytesOf(device);
    owner.bytes -= bytes;
    this.#bytes -= bytes;
    if (owner.ids.size === 0) this.#owners.delete(device.owner);
  }

  #notify(id: string): void {
    for (const listener of this.#watchers.get(id) ?? []) listener();
  }

  // ---- Persistence ----

  #record(kind: number, write: (fields: FieldWriter) => void): void {
    this.#revision++;
    this.#journal?.(frameOf(kind, this.#revision, write));
  }

  /** Returns the whole table in parts that consist of frames. There are none if it was never used. */
  snapshot(): Uint8Array[] {
    if (!this.isUsed) return [];
    const parts: Uint8Array[] = [];
    let frames = [frameOf(KIND.base, this.#revision, () => {})];
    let bytes = 0;
    for (const device of this.#devices.values()) {
      if (bytes >= PART_BYTES) {
        parts.push(joined(frames));
        [frames, bytes] = [[], 0];
      }
      const frame = frameOf(KIND.device, 0, (fields) => writeDevice(fields, device));
      frames.push(frame);
      bytes += frame.length;
    }
    return [...parts, joined(frames)];
  }

  /** Applies one frame of a snapshot or of the journal. Throws RingletError if it is truncated. */
  load(frame: Uint8Array): void {
    const fields = new FieldReader(frame.subarray(FRAME_BYTES.header));
    const kind = fields.u8();
    const revision = fields.integer();
    if (kind === KIND.base) {
      for (const id of this.#devices.keys()) this.#remove(id);
      this.#revision = revision;
      return;
    }
    // The records of a snapshot have no revision of their own.
    if (revision !== 0 && revision <= this.#revision) return;
    this.#revision = Math.max(this.#revision, revision);
    const id = fields.text();
    if (kind === KIND.forget) this.#remove(id);
    else if (kind === KIND.write) {
      this.#applyWrite(id, fields.integer(), fields.integer(), readRejections(fields));
    } else {
      const [owner, database, applied] = [fields.text(), fields.u8(), fields.integer()];
      this.#put({ id, owner, database, applied, rejections: readRejections(fields) });
    }
  }
}

/** Returns the devices of a table. On a standalone node, they are persisted with the table. */
export function devicesOf(store: {
  devices: DeviceTable | undefined;
  readonly changes: ChangeFeed;
  readonly advice: Advice | undefined;
}): DeviceTable {
  store.devices ??= new DeviceTable((frame) => store.changes.putWithChanges(frame), store.advice);
  return store.devices;
}

/** Returns the error for a step that the device's record does not allow. */
function errorOf(
  step: DeviceStep,
  device: Device | undefined,
  advice: Advice | undefined,
): string | undefined {
  const { number, confirmed } = step;
  if (device === undefined) {
    return `${SYNC_ERROR.forgotten} the server has no record of this device: the record was evicted (${flagName(advice, "--offline-devices")}), or the server has lost its data. Writes that were sent and not confirmed may or may not have run. Register a new device`;
  }
  if (device.owner !== step.owner || device.database !== step.database) {
    return `${SYNC_ERROR.foreign} the device belongs to another ticket subject or database; nothing was run. Use a separate store for each user and database`;
  }
  if (device.applied < confirmed) {
    return `${SYNC_ERROR.forgotten} the server has lost data: it had confirmed write ${confirmed} of this device, and now has only the writes up to ${device.applied}. Register a new device`;
  }
  if (number > device.applied + 1) {
    return `TRYAGAIN write ${number} was not run, because write ${device.applied + 1} must run first`;
  }
  if (number > device.applied && number > confirmed + MAX_UNCONFIRMED_WRITES) {
    return `TRYAGAIN write ${number} was not run, because a device may have at most ${MAX_UNCONFIRMED_WRITES} unconfirmed writes`;
  }
  return undefined;
}

const shortened = (error: Uint8Array): Uint8Array => error.slice(0, MAX_ERROR_BYTES);

const bytesOf = ({ owner, rejections }: Device): number =>
  rejections.reduce(
    (bytes, { error }) => bytes + REJECTION_BYTES + error.length,
    RECORD_BYTES + owner.length,
  );

function frameOf(kind: number, revision: number, write: (fields: FieldWriter) => void): Uint8Array {
  const fields = new FieldWriter().u8(kind).integer(revision);
  write(fields);
  const frame = newFrame(FRAME_BYTES.header + fields.length, DEVICE_FRAME);
  frame.set(fields.done(), FRAME_BYTES.header);
  return frame;
}

function writeDevice(fields: FieldWriter, device: Device): void {
  const { id, owner, database, applied, rejections } = device;
  writeRejections(fields.text(id).text(owner).u8(database).integer(applied), rejections);
}

function writeRejections(fields: FieldWriter, rejections: readonly Rejection[]): void {
  fields.u32(rejections.length);
  for (const { number, error, succeeded } of rejections) {
    fields.integer(number).bytes(error).u32(succeeded);
  }
}

const readRejections = (fields: FieldReader): Rejection[] =>
  Array.from({ length: fields.u32() }, () => ({
    number: fields.integer(),
    error: fields.bytes().slice(),
    succeeded: fields.u32(),
  }));
