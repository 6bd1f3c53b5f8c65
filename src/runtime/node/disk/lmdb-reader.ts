/**
 * Finds the state of an LMDB file that LMDB itself would open, and reads its entries.
 *
 * With overlapping syncs, LMDB writes a header before its transaction is synced, and the third
 * header afterwards. After a reboot, it returns to the last synced transaction. Without overlapping
 * syncs, as on Windows, it syncs first, always opens the newest header, and ignores the third.
 */
import { DataDamage } from "../../../store/disk/damage.ts";
import { kernelBootId } from "./boot-id.ts";
import {
  BrokenPage,
  CUT_OFF,
  type Header,
  type Headers,
  isUnsynced,
  LmdbPages,
  NO_HEADER,
} from "./lmdb-pages.ts";
import { walk, walkEntries } from "./lmdb-walk.ts";

type FoundEntry = (key: Uint8Array, value: Uint8Array) => void;

export interface LmdbContents {
  /** The ID of the last transaction. */
  readonly transaction: number;
  /** The size of the pages that hold entries. */
  readonly bytes: number;
  /** Calls `found` for each entry, in key order. */
  read(found: FoundEntry): void;
}

/**
 * Validates the file. Throws DataDamage if the file is damaged or has fewer than `least`
 * transactions.
 */
export function checkLmdb(path: string, least: number): LmdbContents {
  const used = withPages(path, (pages, headers) => {
    const used = usedOf(headers, lmdbBootId());
    walk(pages, used);
    if (used.transaction < least) {
      throw new BrokenPage(
        used.at,
        `it has ${used.transaction} transactions, but should have at least ${least}`,
      );
    }
    return used;
  });
  return {
    transaction: used.transaction,
    bytes: (used.main.leaves + used.main.longPages) * used.pageBytes,
    read: (found) =>
      withPages(path, (pages) => walkEntries(pages, used, (key, value) => found(key, value()))),
  };
}

/** Runs `use` on the open file, and reports a broken page as DataDamage. */
function withPages<Result>(
  path: string,
  use: (pages: LmdbPages, headers: Headers) => Result,
): Result {
  const pages = new LmdbPages(path);
  try {
    return use(pages, pages.headers());
  } catch (error) {
    if (!(error instanceof BrokenPage)) throw error;
    const { message } = error;
    // For compatibility, a truncated or non-LMDB file has the code DISK_FAILED.
    const isNone = message.endsWith(CUT_OFF) || message.endsWith(NO_HEADER);
    throw new DataDamage(isNone ? "DISK_FAILED" : "DATA_CORRUPT", `${path} ${message}`);
  } finally {
    pages.close();
  }
}

/** Calls `found` for the readable entries of a damaged file, and describes the lost parts. */
export function salvageLmdb(path: string, found: FoundEntry): readonly string[] {
  const losses: string[] = [];
  const broken = (error: BrokenPage) => losses.push(error.message);
  const pages = new LmdbPages(path);
  try {
    const newestFirst = [...pages.headers()].sort(
      (one, other) => other.transaction - one.transaction,
    );
    let hasEntries = false;
    const take = (key: Uint8Array, value: () => Uint8Array): void => {
      found(key, value());
      hasEntries = true;
    };
    for (const header of newestFirst) if (!hasEntries) walkEntries(pages, header, take, broken);
  } catch (error) {
    if (!(error instanceof BrokenPage)) throw error;
    broken(error);
  } finally {
    pages.close();
  }
  return losses;
}

/**
 * Returns the newest header whose pages are certainly in the file. Throws BrokenPage if the headers
 * cannot have been written in sequence.
 */
function usedOf(headers: Headers, boot: bigint | undefined): Header {
  const [first, second, synced] = headers;
  const newest = first.transaction > second.transaction ? first : second;
  const other = newest === first ? second : first;
  if (headers.some((header) => header.boot === boot)) {
    // The machine has not rebooted since it wrote to the file, so no header was lost. Another
    // system may have written the newer headers, as with a directory that WSL or Docker shares.
    const isInTurn =
      newest.transaction - other.transaction === 1 && synced.transaction <= newest.transaction;
    if (!isInTurn) throw new BrokenPage(newest.at, "its headers are not consecutive");
    if (newest.boot === boot) return newest;
  }
  return safer(safer(first, second), synced);
}

/** Chooses the header that is intact after a power loss, by the same rule as LMDB. */
function safer(one: Header, other: Header): Header {
  const [older, newer] = one.transaction < other.transaction ? [one, other] : [other, one];
  if (other.transaction === 0) return one;
  return isUnsynced(newer) ? older : newer;
}

/**
 * Returns the boot ID as LMDB stores it: the number formed by its leading hex digits. Returns
 * undefined if LMDB has no boot ID on this system.
 */
function lmdbBootId(): bigint | undefined {
  const digits = /^[0-9a-f]+/i.exec(kernelBootId() ?? "");
  return digits === null ? undefined : BigInt(`0x${digits[0]}`);
}
