/** The errors for a data directory whose files are missing or damaged. */
import type { Advice } from "../../base/advice.ts";
import { RingletError } from "../../base/errors.ts";
import type { Disk } from "./disk.ts";

/** Data that was written is missing or has been altered. The directory has not been modified. */
export class DataDamage extends RingletError {
  /** The name of the file and a description of the damage. */
  readonly what: string;

  constructor(
    code: "DATA_CORRUPT" | "DATA_FOREIGN" | "DISK_FAILED" | "KERNEL_TRAP",
    what: string,
    advice?: Advice,
  ) {
    super(code, `${what}; nothing was changed. ${wayOut(advice)}`);
    this.what = what;
  }
}

/** Returns true for a failed disk operation, which, unlike damage, may succeed when it is repeated. */
export const isDiskError = (error: unknown): error is RingletError =>
  error instanceof RingletError &&
  !(error instanceof DataDamage) &&
  ["DISK_FULL", "DISK_FAILED", "TOO_MANY_OPEN_FILES"].includes(error.code);

/** The recovery advice for a node whose data has no other replica. */
const wayOut = (advice: Advice | undefined): string =>
  advice?.repairData ??
  "Restore a copy of the directory, or start with --accept-data-loss yes: the node then continues with what can still be read, and the rest is lost";

/** Returns the error for a data file with a wrong header. */
export const damagedHead = (
  { place, advice }: Pick<Disk, "place" | "advice">,
  name: string,
): DataDamage =>
  new DataDamage(
    "DATA_FOREIGN",
    `${place}/${name} is not a file of this version of ringlet, or its first bytes are damaged`,
    advice,
  );

/** Returns the error for a damaged file. `what` names the file and describes the damage. */
export const damaged = (
  { place, advice }: Pick<Disk, "place" | "advice">,
  what: string,
): DataDamage => new DataDamage("DATA_CORRUPT", `${place}/${what}`, advice);
