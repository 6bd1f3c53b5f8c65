/**
 * Reads the pages of an LMDB file, as releases up to 0.9.0 have written it.
 *
 * The format is that of the `lmdb` package on 64-bit machines, in native byte order. Each page is
 * `pageBytes` long and starts with 24 bytes:
 *
 *    0  u64  page number
 *    8  u64  transaction that wrote the page
 *   18  u16  page kind
 *   20  u16  end of the node offsets, counted from byte 24
 *   22  u16  start of the nodes, counted from byte 24
 *
 * An overflow page, which holds a value longer than a page, has a u32 page count at byte 20.
 *
 * Pages 0 and 1 each hold a header (meta page), and transactions write them alternately. A third
 * header, in the middle of page 0, belongs to the last synced transaction. Counted from byte 24:
 *
 *   header                        tree
 *     0  u32   magic                0  u32  page size
 *     4  u32   version              4  u16  flags
 *    24  tree  free pages           6  u16  depth
 *    72  tree  entries              8  u64  branch pages
 *   120  u64   last page           16  u64  leaf pages
 *   128  u64   transaction         24  u64  overflow pages
 *   136  u64   boot ID             32  u64  entries
 *                                  40  u64  root page
 *
 * A node consists of a 32-bit value length, flags, the key length, the key and the value. In a
 * branch page, a 48-bit child page number replaces the length and flags. An overflow value is
 * replaced by its first page, its transaction and its page count.
 */
import { closeSync, fstatSync, openSync, readSync } from "node:fs";
import { endianness } from "node:os";
import { whileBusy } from "../files/busy-files.ts";

export const HEAD_BYTES = 24;
const MAGIC = 0xbeefc0de;
const VERSION = 2;
export const PAGE_KIND = { branch: 1, leaf: 2, long: 4 } as const;
const NO_PAGE = -1;
/** A flag of the free-page tree, set if the header's transaction had not been synced. */
const UNSYNCED = 0x1000;

export interface Tree {
  readonly flags: number;
  readonly depth: number;
  readonly branches: number;
  readonly leaves: number;
  readonly longPages: number;
  readonly entries: number;
  /** Undefined if the tree is empty. */
  readonly root: number | undefined;
}

export interface Header {
  /** The byte offset of the header in the file. */
  readonly at: number;
  readonly pageBytes: number;
  readonly free: Tree;
  readonly main: Tree;
  readonly lastPage: number;
  readonly transaction: number;
  /** The boot ID of the machine when the header was written. */
  readonly boot: bigint;
}

export type Headers = readonly [first: Header, second: Header, synced: Header];

/** Describes damage in an LMDB file and its byte offset. */
export class BrokenPage extends Error {
  constructor(at: number, what: string) {
    super(`is damaged at byte ${at}: ${what}`);
  }
}

export const NO_HEADER = "it has no LMDB header";
export const CUT_OFF = "the file is truncated";

export class LmdbPages {
  readonly #file: number;
  readonly #isLittle = endianness() === "LE";
  readonly size: number;
  #pageBytes = 0;

  constructor(path: string) {
    this.#file = whileBusy(path, () => openSync(path, "r"));
    this.size = fstatSync(this.#file).size;
  }

  close(): void {
    closeSync(this.#file);
  }

  /**
   * Returns the headers of the last two transactions and of the last synced transaction. Throws
   * BrokenPage.
   */
  headers(): Headers {
    const first = this.#header(0, true);
    const { pageBytes } = first;
    if (!(pageBytes >= 512 && pageBytes <= 65536)) throw new BrokenPage(0, "invalid page size");
    this.#pageBytes = pageBytes;
    const headers = [
      first,
      this.#header(pageBytes, true),
      this.#header(pageBytes / 2, false),
    ] as const;
    for (const header of headers) {
      const isAlike = header.pageBytes === pageBytes && flagsOf(header) === flagsOf(first);
      if (!isAlike && header.transaction !== 0) {
        throw new BrokenPage(header.at, "its headers contradict each other");
      }
    }
    return headers;
  }

  #header(page: number, isWhole: boolean): Header {
    const data = this.read(page, HEAD_BYTES + 144);
    if (data === undefined) throw new BrokenPage(page, CUT_OFF);
    const at = HEAD_BYTES;
    const isLittle = this.#isLittle;
    if (isWhole) {
      const isHeader =
        data.getUint32(at, isLittle) === MAGIC &&
        (data.getUint32(at + 4, isLittle) & 0xffff) === VERSION;
      if (!isHeader) throw new BrokenPage(page, NO_HEADER);
    }
    return {
      at: page,
      pageBytes: data.getUint32(at + 24, isLittle),
      free: this.#tree(data, at + 24),
      main: this.#tree(data, at + 72),
      lastPage: this.number(data, at + 120),
      transaction: this.number(data, at + 128),
      boot: data.getBigUint64(at + 136, isLittle),
    };
  }

  #tree(data: DataView, at: number): Tree {
    const root = this.number(data, at + 40);
    return {
      flags: data.getUint16(at + 4, this.#isLittle),
      depth: data.getUint16(at + 6, this.#isLittle),
      branches: this.number(data, at + 8),
      leaves: this.number(data, at + 16),
      longPages: this.number(data, at + 24),
      entries: this.number(data, at + 32),
      root: root === NO_PAGE ? undefined : root,
    };
  }

  /** Reads `bytes` bytes at an offset. Returns undefined if the file is too short. */
  read(at: number, bytes: number): DataView | undefined {
    const data = new DataView(new ArrayBuffer(bytes));
    return readSync(this.#file, data, 0, bytes, at) === bytes ? data : undefined;
  }

  /** Reads a page. Throws BrokenPage if the page is missing or has the wrong page number. */
  page(number: number, bytes = this.#pageBytes): DataView {
    const at = number * this.#pageBytes;
    const data = this.read(at, bytes);
    if (data === undefined) throw new BrokenPage(at, CUT_OFF);
    if (this.number(data, 0) !== number) throw new BrokenPage(at, "wrong page number");
    return data;
  }

  u16 = (data: DataView, at: number): number => data.getUint16(at, this.#isLittle);
  u32 = (data: DataView, at: number): number => data.getUint32(at, this.#isLittle);
  /** Reads a signed 64-bit integer. */
  number = (data: DataView, at: number): number => Number(data.getBigInt64(at, this.#isLittle));
}

/**
 * Returns true if the header's transaction may not have been synced when the header was written.
 */
export const isUnsynced = ({ free }: Header): boolean => (free.flags & UNSYNCED) !== 0;

const flagsOf = ({ free, main }: Header): string => `${free.flags & ~UNSYNCED} ${main.flags}`;
