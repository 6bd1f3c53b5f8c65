/**
 * What the folder of a node should hold, so that an emptied, shortened or missing file is not taken
 * for the truth.
 *
 *   9c1f03aa {"version":2,"table":{…},"records":{…}}       what there was when this was written: see Contents
 *   5e0b7d12 {"name":"changes-00000003","written":5120,…}  how far a file has grown since: see Growth; any number of these
 *
 * In front of each line stands its CRC-32. The first line is there whole or not at all: the file is
 * replaced by another one, which was synced before. Those behind it are written about every second
 * and never synced; one that is torn says nothing.
 */
import { crc32 } from "../../base/crc32.ts";
import { RingletError } from "../../base/errors.ts";
import { fromLatin1, latin1 } from "../../base/latin1.ts";
import { LATEST_RING_FORMAT, RING_FORMAT } from "../../base/ring-format.ts";
import { damaged } from "./damage.ts";
import type { Disk, DiskFile } from "./disk.ts";
import { DRAFT_END, type Facts } from "./files.ts";

export const MANIFEST = "manifest";
/**
 * Of the folder. Version 1 has no manifest. A release that finds a later one leaves the folder
 * alone.
 */
const FOLDER_VERSION = 4;
/** The version of a folder that stores collections by element, and has no `ringFormat`. */
const ELEMENTS_VERSION = 3;
/**
 * Of one without collections of a kernel (TableContents.hasElements), which earlier releases read,
 * too.
 */
const PLAIN_VERSION = 2;

export interface Contents {
  /** The files of the table that a start needs. */
  readonly table?: TableContents;
  /** The file that keeps all else. */
  readonly records?: RecordsContents;
  /** The ring format that the member has switched to. Omitted for the initial format. */
  readonly ringFormat?: number;
}

export interface TableContents {
  /** Bytes of each that surely outlive a loss of power. */
  readonly files: Readonly<Record<string, number>>;
  /** Disk.power as it was. */
  readonly power: string | undefined;
  /** They may have collections by element. */
  readonly hasElements?: boolean | undefined;
}

export interface RecordsContents {
  /** Transactions that it has had and that surely outlive a loss of power. */
  readonly transaction: number;
}

/** A file that is written on. */
interface Growth {
  readonly name: string;
  /** Its length, for as long as the machine has power. */
  readonly written: number;
  /** How much of it surely outlives a loss of power. */
  readonly synced: number;
}

/** "damaged": a manifest is there, and cannot be read. */
export type FoundManifest =
  | { readonly state: "none" | "damaged" }
  | {
      readonly state: "whole";
      readonly contents: Contents;
      readonly growths: readonly Growth[];
    };

/** Throws RingletError DATA_NEWER, DISK_FAILED. */
export function readManifest(disk: Disk): FoundManifest {
  if (!disk.names().includes(MANIFEST)) return { state: "none" };
  const bytes = new Uint8Array(disk.size(MANIFEST));
  const text = latin1(bytes, 0, disk.read(MANIFEST, 0, bytes));
  const [first, ...others] = text.split("\n").map(readLine);
  if (first === undefined) return { state: "damaged" };
  const { version, ...contents } = first as Contents & { readonly version: number };
  if (version > FOLDER_VERSION) {
    throw new RingletError(
      "DATA_NEWER",
      `${disk.place} was written by a later release of Ringlet (version ${version} of the folder; this one reads up to ${FOLDER_VERSION}); nothing was changed: start that release`,
    );
  }
  if ((contents.ringFormat ?? 0) > LATEST_RING_FORMAT) {
    throw new RingletError(
      "DATA_NEWER",
      `${disk.place} belongs to a cluster that has switched to ring format ${contents.ringFormat}, and this release supports formats up to ${LATEST_RING_FORMAT}; nothing was changed: start a later release`,
    );
  }
  const growths = others.filter((line): line is Growth => line !== undefined);
  return { state: "whole", contents, growths };
}

/** Returns the ring format that the manifest records. Throws the same errors as readManifest(). */
export function storedRingFormat(disk: Disk): number {
  const found = readManifest(disk);
  return (found.state === "whole" ? found.contents.ringFormat : undefined) ?? RING_FORMAT.initial;
}

/** Whether the manifest knows of a file of the table. Throws as readManifest(). */
export function isListed(disk: Disk, name: string): boolean {
  const found = readManifest(disk);
  return found.state === "whole" && found.contents.table?.files[name] !== undefined;
}

/**
 * How long each file of the table must be at least, as the manifest has it. `last`: what the last
 * file of changes says. Throws DataDamage where that should tell, and does not, and as
 * readManifest().
 */
export function requiredOf(disk: Disk, last: Facts | undefined): ReadonlyMap<string, number> {
  // A release that knows of no manifest has written here since.
  if (last !== undefined && last.isListed === undefined) return new Map();
  const found = readManifest(disk);
  if (found.state === "damaged") throw damaged(disk, `${MANIFEST} is damaged`);
  if (found.state === "whole" && found.contents.table !== undefined) {
    return requiredBytes(found.contents.table, found.growths, disk.power);
  }
  if (last?.isListed === true) throw damaged(disk, `${MANIFEST} is missing`);
  return new Map();
}

function requiredBytes(
  { files, power: itsPower }: TableContents,
  growths: readonly Growth[],
  power: string | undefined,
): ReadonlyMap<string, number> {
  const hadPower = power !== undefined && power === itsPower;
  const required = new Map(Object.entries(files));
  for (const { name, written, synced } of growths) {
    const bytes = hadPower ? written : synced;
    const before = required.get(name);
    if (before !== undefined && before < bytes) required.set(name, bytes);
  }
  return required;
}

/** The manifest as a node keeps it. */
export class Manifest {
  readonly #disk: Disk;
  #contents: Contents | undefined;
  /** What was noted since the contents of the table were said. */
  #growths: Growth[] = [];
  #saving: Promise<void> = Promise.resolve();
  /** For growths, while there are any to tell. */
  #file: DiskFile | undefined;
  #isReplacing = false;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Whether it is time to save it anew, so that it stays short. */
  get isLong(): boolean {
    return this.#growths.length > MOST_GROWTHS;
  }

  /**
   * Says something else of a part of the folder; of the others, what was said last. Rejects with
   * RingletError DISK_FULL, DISK_FAILED.
   */
  save(changes: Contents): Promise<void> {
    if (this.#contents === undefined) {
      const found = readManifest(this.#disk);
      const isWhole = found.state === "whole";
      const { recordsTransaction: transaction } = this.#disk;
      const records = transaction === undefined ? {} : { records: { transaction } };
      this.#contents = { ...(isWhole ? found.contents : {}), ...records };
      this.#growths = isWhole ? [...found.growths] : [];
    }
    if (changes.table !== undefined) this.#growths = [];
    this.#contents = { ...this.#contents, ...changes };
    this.#saving = this.#saving.catch(() => {}).then(() => this.#replace());
    return this.#saving.finally(() => {
      this.#isReplacing = false;
    });
  }

  async #replace(): Promise<void> {
    const disk = this.#disk;
    const draft = `${MANIFEST}${DRAFT_END}`;
    this.#isReplacing = true;
    this.close();
    if (disk.names().includes(draft)) disk.remove(draft);
    const file = disk.create(draft);
    try {
      file.append(lineOf({ version: versionOf(this.#contents!), ...this.#contents }));
      for (const growth of this.#growths) file.append(lineOf(growth));
      await file.sync();
    } finally {
      file.close();
    }
    disk.rename(draft, MANIFEST);
    await disk.syncNames();
  }

  /** Notes how long a file is by now. It is no harm where the disk does not take that. */
  note(growth: Growth): void {
    if (this.#isReplacing) return;
    try {
      this.#file ??= this.#disk.open(MANIFEST);
      this.#file.append(lineOf(growth));
      this.#growths.push(growth);
    } catch {
      this.close();
    }
  }

  close(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}

/** About ten minutes of them. */
const MOST_GROWTHS = 600;

/** Returns the lowest version that describes a folder, so that older releases can open it. */
function versionOf({ ringFormat, table }: Contents): number {
  if (ringFormat !== undefined) return FOLDER_VERSION;
  return table?.hasElements === true ? ELEMENTS_VERSION : PLAIN_VERSION;
}

function lineOf(facts: object): Uint8Array {
  const text = JSON.stringify(facts);
  return fromLatin1(`${sumOf(text)} ${text}\n`);
}

/** Undefined for a line that is not whole. */
function readLine(line: string): object | undefined {
  const text = line.slice(SUM_DIGITS + 1);
  return text !== "" && line === `${sumOf(text)} ${text}` ? JSON.parse(text) : undefined;
}

const SUM_DIGITS = 8;
const sumOf = (text: string): string =>
  crc32(fromLatin1(text)).toString(16).padStart(SUM_DIGITS, "0");
