/**
 * What makes a group the one that a program means: its name, who is in it, and the settings that it has of its own. Nodes hear of a group by
 * its *full name*, which says all of that, so each node that hears of one knows how to take part.
 *
 *   default                                     a group without any of that: its full name is its name
 *   jobs\n{"readers":["dc2"],"voters":5}        one with options, in the order of their names; filled up with spaces to MIN_FULL_BYTES
 */
import { RingletError } from "../base/errors.ts";
import { type ReadOptions, readOptions } from "../base/options/options.ts";
import { text, texts, truth } from "../base/options/readers.ts";
import { hash64 } from "../members/hash64.ts";
import { DEFAULT_GROUP } from "./default-group.ts";
import { OWN_SETTING_READERS, type OwnSettings } from "./own-settings.ts";

/** A group as a program describes it, the same on all nodes. */
export interface GroupOptions extends OwnSettings {
  readonly name: string;
  /**
   * Who is in it: datacenters ("dc1"), racks ("dc1/rack1") or members ("dc1/rack1/0", as `ringlet group status` names them). Default: all
   * members of the cluster.
   */
  readonly members?: string | readonly string[] | undefined;
  /** Those of them that only read: they get the log, and never vote or lead. Default: as the setting groupReaders says. */
  readonly readers?: string | readonly string[] | undefined;
  /** Whether members must show a ticket for the group (--group-ticket) before they hear anything of it. */
  readonly tickets?: boolean | undefined;
}

/** A group by its name, or with what it has of its own. */
export type GroupChoice = string | GroupOptions;

/** Longest name of a group, in bytes of UTF-8. */
const MAX_NAME_BYTES = 64;
/** Longest full name: it begins the keys under which a group is kept. */
const MAX_FULL_BYTES = 255;
/** Shortest full name with options: members of release 0.1 take no part in groups with names as long, which they would get wrong. */
const MIN_FULL_BYTES = MAX_NAME_BYTES + 1;

const READERS = {
  name: text,
  members: texts,
  readers: texts,
  tickets: truth,
  ...OWN_SETTING_READERS,
};

export class GroupDefinition {
  readonly name: string;
  readonly options: Omit<ReadOptions<typeof READERS>, "name">;
  /** Names it among nodes. */
  readonly fullName: string;

  /** Throws RingletError GROUP_BAD_NAME, and BAD_SETTING for options that cannot be. */
  constructor(choice: GroupChoice = DEFAULT_GROUP) {
    const given = typeof choice === "string" ? { name: choice } : choice;
    const { name, ...options } = readOptions(READERS, given, { at: "group" });
    if (!isName(name)) {
      throw badName(
        `${JSON.stringify(name)} cannot be a group: its name is text of 1 to ${MAX_NAME_BYTES} bytes on one line`,
      );
    }
    this.name = name;
    this.options = options;
    this.fullName = fullNameOf(name, options);
  }

  /** The group that a node has heard of; undefined: it can be none. */
  static of(fullName: string): GroupDefinition | undefined {
    const [name = "", options] = fullName.split("\n");
    try {
      const given = options === undefined ? {} : (JSON.parse(options) as object);
      const definition = new GroupDefinition({ ...given, name });
      return definition.fullName === fullName ? definition : undefined;
    } catch {
      return undefined;
    }
  }

  /** Sixteen hexadecimal digits: the same wherever the group is the same. */
  get id(): string {
    return hash64(new TextEncoder().encode(`ringlet group 1 ${this.fullName}`))
      .toString(16)
      .padStart(16, "0");
  }

  /** What it has of its own, for people; "": nothing. */
  get description(): string {
    return (this.fullName.split("\n")[1] ?? "").trimEnd();
  }
}

function fullNameOf(name: string, options: object): string {
  const own = Object.entries(options)
    .filter(([, value]) => value !== undefined && value !== false)
    .sort(([one], [other]) => (one < other ? -1 : 1));
  if (own.length === 0) return name;
  const text = `${name}\n${JSON.stringify(Object.fromEntries(own))}`;
  const bytes = new TextEncoder().encode(text).length;
  if (bytes > MAX_FULL_BYTES) {
    throw badName(
      `the group ${name} takes ${bytes} bytes with its options, and nodes tell each other ${MAX_FULL_BYTES} at most: name datacenters or racks in the place of single members`,
    );
  }
  return text + " ".repeat(Math.max(0, MIN_FULL_BYTES - bytes));
}

function isName(name: unknown): name is string {
  if (typeof name !== "string" || name.includes("\n")) return false;
  const { length } = new TextEncoder().encode(name);
  return length > 0 && length <= MAX_NAME_BYTES;
}

const badName = (reason: string): RingletError =>
  new RingletError("GROUP_BAD_NAME", `${reason}; nothing was opened`);
