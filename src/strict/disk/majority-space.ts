/**
 * Refuses the writes of this member's clients while a majority of the voters is running out of disk
 * space, so that deletions can still commit and a snapshot can still replace the log. Refused writes
 * never enter the log. A minority without space is not protected, and withdraws from the group.
 *
 * Members exchange a Report as JSON on a channel of its own. A member that has sent no report is
 * assumed to have space.
 */
import type { Logger } from "../../base/logger.ts";
import type { Runtime } from "../../base/runtime.ts";
import type { GroupLinks } from "../../group/links/links.ts";
import { nodeOf } from "../../group/membership/member-id.ts";
import { parseObject } from "../../link/host-frame.ts";
import { majority } from "../../raft/configuration.ts";
import type { PersistedTable } from "../../store/disk/persisted-table.ts";
import { marginBytes, spareBytes } from "../../store/disk/snapshot-space.ts";
import type { StrictMember } from "../member.ts";
import type { LogSpace } from "./log-space.ts";

export interface MajoritySpaceParts {
  readonly fullName: string;
  readonly links: GroupLinks;
  readonly runtime: Pick<Runtime, "monotonic">;
  readonly log: Logger;
  readonly member: Pick<StrictMember, "own" | "hasFailed" | "waitingBytes" | "outageReason">;
  /** Undefined if this member has no disk. */
  readonly space: LogSpace | undefined;
  /** The owner of --disk-reserve. */
  readonly table: PersistedTable | undefined;
  /** Returns true if the node's own table also takes the writes of clients. */
  hasOtherDatabases(): boolean;
}

/** The writes that are refused. Each level includes the previous ones. */
const SHORTAGE = {
  /** Only writes that add more data than there is spare space. */
  none: 0,
  /** Also scripts, which enter the log with their arguments even if they then fail. */
  scripts: 1,
  /** All writes except FLUSHALL and FLUSHDB, because the reserve is nearly used up too. */
  all: 2,
} as const;

interface Report {
  /** See spareBytes(). Omitted if the member has left the group for another reason than space. */
  readonly spareBytes?: number | undefined;
  readonly shortage: number;
}

/** A member reports at most this much spare space, so that a large disk causes no packets. */
const MAX_REPORTED_BYTES = 1024 * 1024 * 1024;
const PLENTY: Report = { spareBytes: MAX_REPORTED_BYTES, shortage: SHORTAGE.none };
/** The interval at which any other report is repeated, in ms. */
const REPEAT_MS = 1000;
/** The group counts as full if a write of this share of the margin no longer fits. */
const FULL_MARGIN_SHARE = 1 / 16;
/** The last part of --disk-reserve is left for FLUSHALL, elections and the time of the log. */
const LAST_RESERVE_SHARE = 1 / 8;
/** The pause after a warning, so that a group that hovers at its limit does not flood the log. */
const QUIET_MS = 10_000;

const REFUSED = "MISCONF the strict databases are running out of disk space; nothing was written.";
const ERRORS = {
  growth: `${REFUSED} Reads and deletions still work. Delete keys, or free space on the disks of the members.`,
  all: `${REFUSED} Only reads, FLUSHDB and FLUSHALL still work. Free space on the disks of the members, or flush the data.`,
} as const;

export class MajoritySpace {
  readonly #parts: MajoritySpaceParts;
  readonly #channel: string;
  /** The reports other than PLENTY. */
  readonly #reports = new Map<string, Report & { readonly loggedBytes: number }>();
  #sent = { text: JSON.stringify(PLENTY), at: 0 };
  /** The free disk space on a majority of the voters at the last update. Undefined if not low. */
  #majority: (Report & { readonly spareBytes: number; readonly loggedBytes: number }) | undefined;
  #wasFull = false;
  #logAt = 0;

  constructor(parts: MajoritySpaceParts) {
    const { links, fullName } = parts;
    this.#parts = parts;
    this.#channel = `${fullName}\nspace`;
    links.onLink((name) => this.#reports.delete(name));
    links.onPacket(this.#channel, (from, packet) => {
      const report = parseObject(packet) as Report | undefined;
      if (typeof report?.shortage !== "number") return;
      if (report.spareBytes === MAX_REPORTED_BYTES) this.#reports.delete(from);
      else this.#reports.set(from, { ...report, loggedBytes: this.#loggedBytes });
      this.#update();
    });
  }

  /** Undefined if this member has no disk. */
  get own(): LogSpace | undefined {
    return this.#parts.space;
  }

  /** True if even small writes that add data are refused. */
  get isFull(): boolean {
    if (this.#majority === undefined) return false;
    const { space } = this.#parts;
    return !this.#fits(space ? marginBytes(space.current) * FULL_MARGIN_SHARE : 0);
  }

  /** Returns the error for a write that may add `bytes` of data, or undefined if it fits. */
  growthError(bytes: number): string | undefined {
    // The data needs space in the log, and again in the snapshot.
    if (this.#majority === undefined || this.#fits(2 * (bytes + this.#parts.member.waitingBytes))) {
      return undefined;
    }
    return this.#errorAt(SHORTAGE.none);
  }

  /** Returns the error for a write other than a flush, if it is refused although it adds no data. */
  writeError(runsScripts: boolean): string | undefined {
    return this.#errorAt(runsScripts ? SHORTAGE.scripts : SHORTAGE.all);
  }

  /** Must be called several times per second. */
  tick(): void {
    this.#send(this.#update());
    this.#manageReserve();
    this.#logChange();
  }

  #errorAt(shortage: number): string | undefined {
    const found = this.#majority;
    if (found === undefined || found.shortage < shortage) return undefined;
    if (this.#parts.member.outageReason !== undefined) return undefined;
    return found.shortage === SHORTAGE.all ? ERRORS.all : ERRORS.growth;
  }

  #fits(bytes: number): boolean {
    // Each entry is assumed to grow the snapshot too, so a stale value is on the safe side.
    const left = () =>
      this.#majority === undefined
        ? Number.POSITIVE_INFINITY
        : this.#majority.spareBytes - 2 * (this.#loggedBytes - this.#majority.loggedBytes);
    if (bytes < left()) return true;
    this.#update();
    return bytes < left();
  }

  get #loggedBytes(): number {
    return this.#parts.space?.loggedBytes ?? 0;
  }

  #ownReport(): Report {
    const { space, member, table } = this.#parts;
    const isWithdrawn = member.own.diskError?.code === "DISK_FULL";
    if (member.hasFailed && !isWithdrawn) return { shortage: SHORTAGE.none };
    if (space === undefined) return PLENTY;
    const { current } = space;
    const missingBytes = table?.missingReserveBytes ?? 0;
    const margin = marginBytes(current);
    // Writes that add data must not use the reserve.
    const spare = Math.floor(spareBytes(current) - missingBytes);
    if (spare >= MAX_REPORTED_BYTES && !isWithdrawn) return PLENTY;
    const leftBytes = current.freeBytes + current.reserveBytes - missingBytes;
    let shortage: number = SHORTAGE.none;
    if (isWithdrawn || spare < -margin / 2) shortage = SHORTAGE.scripts;
    if (leftBytes < current.reserveBytes * LAST_RESERVE_SHARE) shortage = SHORTAGE.all;
    return { spareBytes: isWithdrawn ? Math.min(spare, -1) : spare, shortage };
  }

  /** Finds the space that a majority of the voters has. Returns this member's report. */
  #update(): Report {
    const { links, member } = this.#parts;
    const own = this.#ownReport();
    this.#majority = undefined;
    if (own === PLENTY && this.#reports.size === 0) return own;
    const loggedBytes = this.#loggedBytes;
    const voters = member.own.raft?.configuration.voters.map(nodeOf) ?? [];
    const { up } = links;
    const reports = voters.flatMap((name) => {
      if (name !== links.self && !up.includes(name)) return [];
      const received = this.#reports.get(name);
      const { spareBytes, shortage } = name === links.self ? own : (received ?? PLENTY);
      if (spareBytes === undefined) return [];
      // The other members have stored the same entries since their reports.
      const sinceBytes = loggedBytes - (received?.loggedBytes ?? loggedBytes);
      return [{ spareBytes: spareBytes - sinceBytes, shortage }];
    });
    // With fewer reports there is no majority, and commands fail for that reason.
    const at = majority(voters.length) - 1;
    const spare = reports.map((one) => one.spareBytes).sort((a, b) => b - a)[at];
    if (spare === undefined || spare >= MAX_REPORTED_BYTES) return own;
    const shortage = reports.map((one) => one.shortage).sort((a, b) => a - b)[at]!;
    this.#majority = { spareBytes: spare, shortage, loggedBytes };
    return own;
  }

  #send(report: Report): void {
    const { links, runtime } = this.#parts;
    const [text, at] = [JSON.stringify(report), runtime.monotonic()];
    if (text === this.#sent.text && (report === PLENTY || at < this.#sent.at + REPEAT_MS)) return;
    this.#sent = { text, at };
    const packet = new TextEncoder().encode(text);
    for (const peer of links.up) links.send(peer, this.#channel, packet);
    links.flush();
  }

  /** Gives --disk-reserve to the log if the group depends on it, and takes it back afterwards. */
  #manageReserve(): void {
    const { space, table, member, hasOtherDatabases } = this.#parts;
    if (space === undefined || table === undefined) return;
    if (!table.isReserveLent && (this.#majority?.spareBytes ?? 1) > 0) return;
    const { current } = space;
    const { freeBytes, snapshotBytes, reserveBytes } = current;
    const isWithdrawn = member.own.diskError?.code === "DISK_FULL";
    if (table.isReserveLent) {
      if (isWithdrawn || spareBytes(current) <= reserveBytes) return;
      table.takeReserveBack();
    } else {
      const logNeedsIt = isWithdrawn || freeBytes < reserveBytes * LAST_RESERVE_SHARE;
      const snapshotNeedsIt = freeBytes < snapshotBytes && snapshotBytes < freeBytes + reserveBytes;
      if (!logNeedsIt && !snapshotNeedsIt) return;
      table.lendReserve(hasOtherDatabases());
    }
    space.filesChanged();
  }

  #logChange(): void {
    const { log, runtime } = this.#parts;
    if (this.isFull === this.#wasFull || runtime.monotonic() < this.#logAt) return;
    this.#wasFull = !this.#wasFull;
    if (!this.#wasFull) {
      log.info("The strict databases have free disk space again.");
      return;
    }
    this.#logAt = runtime.monotonic() + QUIET_MS;
    log.warn(
      "A majority of the members is running out of disk space, so the strict databases refuse writes that add data. Reads and deletions still work. Delete keys, or free space on the disks.",
    );
  }
}
