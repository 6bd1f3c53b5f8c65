/** What is said of a folder that does not hold what it should. */
import { RingletError } from "../../base/errors.ts";
import type { Disk } from "./disk.ts";

/** Something that was written is not there any more, or not as it was. Nothing was changed. */
export class DataDamage extends RingletError {
  /** Which file it is, and what is wrong with it. */
  readonly what: string;

  constructor(code: "DATA_CORRUPT" | "DATA_FOREIGN" | "DISK_FAILED" | "KERNEL_TRAP", what: string) {
    super(code, `${what}; ${WAY_OUT}`);
    this.what = what;
  }
}

/** How a node goes on whose data nobody else has. */
const WAY_OUT =
  "nothing was changed. Restore a copy of the directory, or start with --accept-data-loss yes: the node then continues with what can still be read, and the rest is lost";

/** A file of ours whose first bytes are others. */
export const damagedHead = ({ place }: Pick<Disk, "place">, name: string): DataDamage =>
  new DataDamage(
    "DATA_FOREIGN",
    `${place}/${name} is not a file of this version of ringlet, or its first bytes are damaged`,
  );

/** `what`: the file and what is wrong with it. */
export const damaged = ({ place }: Pick<Disk, "place">, what: string): DataDamage =>
  new DataDamage("DATA_CORRUPT", `${place}/${what}`);
