/** Checks a run of offline pages, from what applications and ordinary clients can observe. */
import type { Problem } from "../../../../src/sim/checkers/problem.ts";
import { type Command, type Contents, expires, journalOf, RoomModel } from "./room.ts";

export interface Write {
  /** Also the write's entry in the journals. IDs increase in the order of the calls. */
  readonly id: number;
  /** The device, or the name of an ordinary client. */
  readonly author: string;
  readonly tab: string;
  /** The number of times that the device's store had been deleted before the call. */
  readonly store: number;
  readonly rooms: readonly string[];
  readonly commands: readonly Command[];
  readonly isForbidden: boolean;
  readonly beginMs: number;
  /** The result of the call. Undefined if the tab or the connection ended first. */
  call?: { readonly isAccepted: boolean; readonly atMs: number };
}

/** A rejected write that a page reported to the application. */
export interface Report {
  readonly author: string;
  /** Undefined if the commands were deleted with the store. */
  readonly write: number | undefined;
  readonly code: string;
  readonly succeeded: number;
  readonly atMs: number;
}

/** The contents of one room in one tab at one instant. */
export interface Look {
  readonly author: string;
  readonly tab: string;
  /** The time at which the tab began to open, and the time of the look. */
  readonly openedMs: number;
  readonly atMs: number;
  /** The highest ID of all writes so far. */
  readonly lastWrite: number;
  readonly room: string;
  readonly contents: Contents;
  /** True if this was read after all faults had ended, so it must equal the server's data. */
  readonly isFinal: boolean;
}

export class OfflineHistory {
  /** Each write is at the index of its ID. */
  readonly writes: Write[] = [];
  readonly reports: Report[] = [];
  readonly looks: Look[] = [];
  /** The number of times that each device's store was deleted. */
  readonly deletions = new Map<string, number>();
  /** The devices whose records the server may have evicted. */
  readonly evicted = new Set<string>();
  /** The names of unreadable keys that arrived at a page. */
  readonly leaks = new Set<string>();
  /** The final contents of each room on the server. */
  readonly server = new Map<string, Contents>();
}

const UNKNOWN: ReadonlySet<string> = new Set(["DEVICE_FORGOTTEN", "STORE_DELETED"]);

export function checkOffline(history: OfflineHistory): Problem[] {
  return new OfflineChecker(history).check();
}

class OfflineChecker {
  readonly #history: OfflineHistory;
  readonly #problems: Problem[] = [];
  /** The server's journal of each room. */
  readonly #journals = new Map<string, number[]>();
  /** The number of each write's commands that must have failed on the server. */
  readonly #failures = new Map<number, number>();
  readonly #reports = new Map<number, Report[]>();

  constructor(history: OfflineHistory) {
    this.#history = history;
    for (const report of history.reports) {
      if (report.write === undefined) continue;
      this.#reports.set(report.write, [...(this.#reports.get(report.write) ?? []), report]);
    }
  }

  check(): Problem[] {
    const { server, writes, looks, leaks } = this.#history;
    for (const [room, contents] of server) {
      this.#journals.set(room, journalIn(room, contents));
      this.#checkContents("the server", room, contents, this.#failures);
    }
    for (const write of writes) this.#checkOutcome(write);
    const foreign = new Map<string, number>();
    for (const look of looks) this.#checkLook(look, foreign);
    for (const leak of leaks) this.#report("tickets", leak);
    return this.#problems;
  }

  #report(checker: string, text: string, ...operations: number[]): void {
    this.#problems.push({ checker, text, operations });
  }

  /** Checks that a copy of a room is the result of the writes in its journal. */
  #checkContents(who: string, room: string, contents: Contents, failures?: Map<number, number>) {
    const model = new RoomModel();
    const earlier: Write[] = [];
    for (const id of journalIn(room, contents)) {
      const write = this.#history.writes[id]!;
      if (earlier.includes(write)) this.#report("once", `${who} has write ${id} twice`, id);
      const overtaker = earlier.find((other) => this.#mustPrecede(write, other));
      if (overtaker !== undefined) {
        this.#report("order", `${who} has write ${id} after ${overtaker.id}`, id, overtaker.id);
      }
      earlier.push(write);
      for (const command of write.commands) {
        if (!command[1]!.startsWith(room) || model.run(command)) continue;
        failures?.set(id, (failures.get(id) ?? 0) + 1);
      }
    }
    const lasting = new Map([...contents].filter(([key]) => !expires(key)));
    const wrong = difference(lasting, model.contents);
    if (wrong !== undefined) this.#report("atomic", `${who} contradicts its journal: ${wrong}`);
  }

  #mustPrecede(first: Write, second: Write): boolean {
    if (first.author !== second.author || first.store !== second.store) return false;
    if (first.id >= second.id || first.call?.isAccepted !== true) return false;
    // A write of a forgotten device may still be on its way when the next device starts.
    if (this.#reports.get(first.id)?.some(({ code }) => UNKNOWN.has(code))) return false;
    return first.tab === second.tab || first.call.atMs < second.beginMs;
  }

  #wasStoreDeleted({ author, store }: Write): boolean {
    return (this.#history.deletions.get(author) ?? 0) > store;
  }

  #checkOutcome(write: Write): void {
    const { id, author, rooms, call } = write;
    const name = `write ${id} of ${write.tab}`;
    const applied = rooms.filter((room) => this.#journals.get(room)!.includes(id));
    const isApplied = applied.length !== 0;
    const failures = this.#failures.get(id) ?? 0;
    if (isApplied && applied.length < rooms.length) {
      this.#report("atomic", `${name} was applied only in ${applied}`, id);
    }
    if (isApplied && write.isForbidden) this.#report("tickets", `forbidden ${name} ran`, id);
    if (isApplied && call?.isAccepted === false) {
      this.#report("reports", `${name} was refused by its call, but ran`, id);
    }
    const reports = this.#reports.get(id) ?? [];
    for (const { code, succeeded } of reports) {
      const isTrue =
        code === "DEVICE_FORGOTTEN"
          ? this.#history.evicted.has(author)
          : code === "STORE_DELETED"
            ? this.#history.deletions.has(author)
            : write.isForbidden
              ? code === "NOPERM" && succeeded === 0
              : failures !== 0 && succeeded === write.commands.length - failures;
      if (isTrue) continue;
      this.#report("reports", `${name} was wrongly rejected: ${code}, ${succeeded} succeeded`, id);
    }
    if (call?.isAccepted !== true || reports.length !== 0) return;
    if (isApplied && (failures === 0 || author.startsWith("client"))) return;
    const isReportedWithStore =
      this.#wasStoreDeleted(write) &&
      this.#history.reports.some(
        (report) =>
          report.author === author && report.write === undefined && report.atMs >= call.atMs,
      );
    if (isReportedWithStore) return;
    this.#report("lost", `${name} ${isApplied ? "failed" : "did not run"}, without a report`, id);
  }

  /** `foreign` holds the number of other authors' writes that each tab has seen in each room. */
  #checkLook(look: Look, foreign: Map<string, number>): void {
    const { author, tab, room, contents } = look;
    const { writes, server } = this.#history;
    const who = `${tab} at ${look.atMs.toFixed(1)} ms`;
    this.#checkContents(who, room, contents);
    // A view is a past state of the server, followed by writes of its own device.
    const journal = journalIn(room, contents);
    const final = this.#journals.get(room)!;
    const fork = journal.findIndex((id, at) => id !== final[at]);
    const isForeign = (id: number) => writes[id]!.author !== author;
    const invented = fork < 0 ? undefined : journal.slice(fork).find(isForeign);
    if (invented !== undefined) {
      this.#report(
        "past",
        `${who} has write ${invented} in a state that the server lost`,
        invented,
      );
    }
    const seen = journal.filter(isForeign).length;
    if (seen < (foreign.get(`${tab} ${room}`) ?? 0)) {
      this.#report("past", `${who} went back to an older state of ${room}`);
    }
    foreign.set(`${tab} ${room}`, seen);
    for (const write of writes.slice(0, look.lastWrite + 1)) {
      const { id, call } = write;
      if (write.author !== author || !write.rooms.includes(room) || !call?.isAccepted) continue;
      if (write.tab !== tab && call.atMs >= look.openedMs) continue;
      if (journal.includes(id) || this.#wasStoreDeleted(write)) continue;
      if (this.#reports.get(id)?.some(({ succeeded }) => succeeded === 0)) continue;
      this.#report("own", `${who} does not see its write ${id}`, id);
    }
    const wrong = look.isFinal ? difference(contents, server.get(room)!) : undefined;
    if (wrong !== undefined) this.#report("equal", `${who} differs from the server: ${wrong}`);
  }
}

const journalIn = (room: string, contents: Contents): number[] =>
  contents.get(journalOf(room))?.split(" ").slice(1).map(Number) ?? [];

/** Describes the first key in which two copies differ. */
export function difference(actual: Contents, expected: Contents): string | undefined {
  const keys = [...actual.keys(), ...expected.keys()];
  const key = keys.find((name) => actual.get(name) !== expected.get(name));
  if (key === undefined) return undefined;
  const shown = (text: string | undefined) => JSON.stringify(text?.slice(-200));
  return `${key} is ${shown(actual.get(key))}, not ${shown(expected.get(key))}`;
}
