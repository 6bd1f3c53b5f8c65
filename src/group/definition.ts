/**
 * The identity of a Raft group: its name, its members and its own settings. Nodes refer to a group
 * by its *full name*, which encodes all three, so any node that receives a packet for a group knows
 * how to join it.
 *
 *   default                                 without options, the full name is the name
 *   jobs\n{"readers":["dc2"],"voters":5}    options sorted by name, padded to MIN_FULL_BYTES
 */
import { RingletError } from "../base/errors.ts";
import { type ReadOptions, readOptions } from "../base/options/options.ts";
import { text, texts, truth } from "../base/options/readers.ts";
import { hash64 } from "../gossip/hash64.ts";
import { DEFAULT_GROUP } from "./default-group.ts";
import { OWN_SETTING_READERS, type OwnSettings } from "./own-settings.ts";

/** The options of a Raft group. They must be the same on all nodes. */
export interface GroupOptions extends OwnSettings {
  readonly name: string;
  /**
   * The members of the group: datacenters ("dc1"), racks ("dc1/rack1") or single members
   * ("dc1/rack1/0", as shown by `ringlet group status`). Default: all members of the cluster.
   */
  readonly members?: string | readonly string[] | undefined;
  /**
   * The members that are permanent learners: they receive the log, but never vote or become leader.
   * Default: the setting `groupReaders`.
   */
  readonly readers?: string | readonly string[] | undefined;
  /**
   * If true, a member must present a ticket (--group-ticket) before it receives any of the group's
   * data. Default: false.
   */
  readonly tickets?: boolean | undefined;
}

/** A group name, or a name with options. */
export type GroupChoice = string | GroupOptions;

/** The maximum length of a group name, in UTF-8 bytes. */
const MAX_NAME_BYTES = 64;
/** The maximum length of a full name, which is the prefix of the group's keys on disk. */
const MAX_FULL_BYTES = 255;
/**
 * A full name with options is padded with spaces to this length. Members of release 0.1 would
 * misinterpret the options, and they ignore groups whose names are this long.
 */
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
  /** The name that identifies the group between nodes. */
  readonly fullName: string;

  /** Throws GROUP_BAD_NAME for an invalid name, and BAD_SETTING for invalid options. */
  constructor(choice: GroupChoice = DEFAULT_GROUP) {
    const given = typeof choice === "string" ? { name: choice } : choice;
    const { name, ...options } = readOptions(READERS, given, { at: "group" });
    if (!isName(name)) {
      throw badName(
        `${JSON.stringify(name)} is not a valid group name: use a string of 1 to ${MAX_NAME_BYTES} bytes on one line`,
      );
    }
    this.name = name;
    this.options = options;
    this.fullName = fullNameOf(name, options);
  }

  /** Parses a full name from another node. Returns undefined if it is invalid. */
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

  /** A hash of the full name as 16 hexadecimal digits. Equal definitions have the same id. */
  get id(): string {
    return hash64(new TextEncoder().encode(`ringlet group 1 ${this.fullName}`))
      .toString(16)
      .padStart(16, "0");
  }

  /** The group's options as text for messages, or "" if it has none. */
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
      `the name and options of the group ${name} take ${bytes} bytes, but the limit is ${MAX_FULL_BYTES}: list datacenters or racks instead of single members`,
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
