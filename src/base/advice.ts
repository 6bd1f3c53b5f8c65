/**
 * Lets a runtime without flags or directories supply its own parts of error and log messages.
 * Each message contains the wording for servers as its default, as in `advice?.topic ?? "…"`.
 * Scripts in strict databases can store error replies, so the defaults of replies must not change.
 */

/** A part of a node that a runtime may load on first use. */
export type Feature = "lua" | "search" | "languages" | "values";

/** The wording of one runtime. It omits the topics that cannot occur there. */
export interface Advice {
  /** Returns the name of the option that replaces a flag, such as `--max-frame`. */
  optionFor?(flag: string): string;
  /** Returns the reason why the runtime omits a command, whose name is in lower case. */
  omittedCommand?(name: string): string | undefined;
  /** Returns the error reply for a feature that has failed to load. */
  loadFailure?(feature: Feature): string | undefined;

  /** The name of the place that holds the data, instead of "data directory". */
  readonly storage?: string;
  /** The reason why CONFIG SET cannot turn persistence on or off. */
  readonly fixedPersistence?: string;
  /** The reason why SAVE has nowhere to write. */
  readonly notPersisted?: string;
  /** The error reply to writes while the data cannot be stored. */
  readonly cannotStore?: string;
  /** Returns the message for stored data that belongs to `owner`, and not to the node `self`. */
  foreignData?(owner: string, self: string): string;
  /** How to continue if the stored data is damaged. */
  readonly repairData?: string;
  /** The settings to raise if the stored data does not fit into memory. */
  readonly loadLimits?: string;
  /** The settings to raise if the search indexes do not fit into memory. */
  readonly indexLimits?: string;
  /** How to store more data than the memory ceiling allows: a clause that follows "Delete keys, or". */
  readonly divideData?: string;

  /** How to admit remote clients to a node without a password. */
  readonly setPassword?: string;
  /** How to manage users without an ACL file. */
  readonly manageUsers?: string;
  /** How to copy data without an entropy channel. */
  readonly sendSnapshot?: string;
  /** How to divide the data into shards. */
  readonly useShards?: string;
  /** How to run a ring member instead of a standalone node. */
  readonly useRing?: string;
  /** How to check that an application uses hash tags. */
  readonly checkHashTags?: string;
  /** The alternative to a strict database, if the runtime has none. */
  readonly insteadOfStrict?: string;
  /** How to allow an eviction policy on replicated data. */
  readonly allowEviction?: string;

  /** The name of the option for the cluster secret. */
  readonly secretOption?: string;
  /** The alternative to a node with an empty data directory. */
  readonly emptyNode?: string;
  /** How a node joins a cluster without its stored data. */
  readonly joinAgain?: string;
}

/** Returns a flag, or the name of its option if the runtime has no flags. */
export const flagName = (advice: Advice | undefined, flag: string): string =>
  advice?.optionFor?.(flag) ?? flag;
