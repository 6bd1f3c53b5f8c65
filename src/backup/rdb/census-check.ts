// Compares the keys of an exported file with the node's own counts, and with the expiry times that the
// node reports for samples. Both must be equal if no key has changed during the export.

import { hasCode } from "../../base/errors.ts";
import { shownKey } from "../../base/shown-key.ts";
import { integerOf, itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { type Census, censusAfter, type DatabaseCounts } from "./census.ts";
import type { FileCounts, KeyTally } from "./key-tally.ts";
import { NoAnswerError, type NodeConnection } from "./node-connection.ts";

export interface CensusOptions {
  /** True if the file has the table of this member, which may be a part of the keys. */
  readonly isOfMember?: boolean;
  /**
   * Returns the stored expiry of a key like PEXPIRETIME, without a command. Returns undefined for a
   * database that must be asked.
   */
  readonly expiryOf?: ((database: number, key: Uint8Array) => bigint | undefined) | undefined;
}

/** KEYS is sent only if the names in the file have at most this size. */
const MAX_LISTED_BYTES = 32 * 1024 * 1024;
/** The special replies of PEXPIRETIME. */
export const NO_EXPIRY = -1n;
export const NO_KEY = -2n;
const ANY_ERROR = /^/;
const NONE: FileCounts = { keys: 0, expires: 0, nameBytes: 0, samples: [] };

const keysText = (count: number): string => `${count} ${count === 1 ? "key" : "keys"}`;

/**
 * Resolves to the part of a summary that says why the count is not verified, which is "" if it is.
 * Rejects with RdbError VERIFICATION_FAILED if the file differs from an unchanged node.
 */
export const checkCensus = (
  node: NodeConnection,
  before: Census,
  tally: KeyTally,
  options: CensusOptions,
): Promise<string> =>
  compareAll(node, before, tally, options).catch((error: unknown) => {
    // The file is complete, so a cluster that has become unavailable does not discard it.
    if (hasCode(error, "RDB_REFUSED")) return UNCOUNTED_NOTE;
    throw error;
  });

const unverified = (reason: string): string => `; the number of keys is not verified: ${reason}`;

export const UNCOUNTED_NOTE = unverified("the node has refused to count them");

async function compareAll(
  node: NodeConnection,
  before: Census,
  tally: KeyTally,
  options: CensusOptions,
): Promise<string> {
  const findings = await wrongExpiries(node, tally, options);
  const after = await censusAfter(node, before);
  const total = ({ databases }: Census) =>
    [...databases.values()].reduce((sum, counts) => sum + countOf(counts, options), 0);
  const counted = `the node counted ${keysText(total(before))}`;
  if (!isUnchanged(before, after)) {
    return unverified(
      `${counted} before the export and ${total(after)} after it, and keys were written, expired or evicted meanwhile`,
    );
  }
  let hasExpired = false;
  for (const database of new Set([...before.databases.keys(), ...tally.databases.keys()])) {
    const finding = await compare(node, database, before, tally, options);
    if (finding === EXPIRED) hasExpired = true;
    else if (finding !== undefined) findings.push(finding);
  }
  if (findings.length > 0) {
    if (before.version === undefined)
      return unverified(`${findings[0]}, and not all members report their writes to this user`);
    if (before.mayLag || after.mayLag)
      return unverified(`${findings[0]}, and the replicas may differ from each other`);
    throw new RdbError(
      "VERIFICATION_FAILED",
      `the file does not equal the node's data, although no key has changed: ${findings.join("; ")}. The file was discarded, and an earlier file is unchanged. Try again, and report the fault if it remains`,
    );
  }
  if (hasExpired) return unverified(`${counted}, which may include expired keys`);
  return before.version === undefined
    ? unverified("it equals the node's count, but not all members report their writes to this user")
    : "";
}

const countOf = ({ size, stored }: DatabaseCounts, { isOfMember }: CensusOptions): number =>
  isOfMember && stored !== undefined ? stored.keys : size;

const isUnchanged = (before: Census, after: Census): boolean =>
  before.version === after.version &&
  JSON.stringify([...before.databases]) === JSON.stringify([...after.databases]);

/** The file has fewer keys than the node counts, and the others may have expired. */
const EXPIRED = Symbol();

/**
 * Resolves to the difference between the counts of a database, if there is one. The node counts
 * expired keys until it deletes them, and the file omits them. So the file may have fewer keys, but
 * only as many fewer as can have expired.
 */
async function compare(
  node: NodeConnection,
  database: number,
  { databases }: Census,
  tally: KeyTally,
  options: CensusOptions,
): Promise<string | typeof EXPIRED | undefined> {
  const counts = databases.get(database) ?? { size: 0, stored: undefined };
  const file = tally.databases.get(database) ?? NONE;
  const keys = countOf(counts, options);
  // The counts of INFO cover one member, so they apply only if it has all of the exported keys.
  const stored = counts.stored?.keys === keys ? counts.stored : undefined;
  const finding = (inFile: number, onNode: number, which = "") =>
    `the file has ${keysText(inFile)}${which} in database ${database}, but the node has ${onNode}`;
  const missing = keys - file.keys;
  if (missing < 0) return finding(file.keys, keys);
  if (stored !== undefined) {
    const missingWithExpiry = stored.expires - file.expires;
    // A hash without an expiry also disappears when its last field expires.
    const mayHaveExpired = missingWithExpiry + stored.withFields;
    if (missing > 0 && missing > mayHaveExpired) return finding(file.keys, keys);
    const hasGainedExpiry = missingWithExpiry < 0;
    const hasLostExpiry = missingWithExpiry > missing;
    if (hasGainedExpiry || hasLostExpiry)
      return finding(file.expires, stored.expires, " with an expiry");
  }
  if (missing === 0) return undefined;
  // KEYS omits expired keys, so it shows whether the missing keys have really expired.
  const canList = keys === counts.size && file.nameBytes <= MAX_LISTED_BYTES;
  const listed = canList ? await countListed(node, database) : 0;
  return listed > file.keys ? finding(file.keys, listed) : EXPIRED;
}

/** Counts the live keys with KEYS, which outside a ring shares no code with SCAN. Resolves to 0 if it is refused. */
async function countListed(node: NodeConnection, database: number): Promise<number> {
  try {
    await node.require("SELECT", database);
    const reply = await node.allowing(ANY_ERROR, "KEYS", "*");
    return reply.type === "array" ? itemsOf(reply).length : 0;
  } catch (error) {
    // The node closes a connection whose reply exceeds its output limit.
    if (error instanceof NoAnswerError) return 0;
    throw error;
  }
}

/** Resolves to a finding for the first sample of each database whose key has another expiry on the node. */
async function wrongExpiries(
  node: NodeConnection,
  tally: KeyTally,
  { expiryOf }: CensusOptions,
): Promise<string[]> {
  const ask = async (key: Uint8Array) => {
    const reply = await node.ask("PEXPIRETIME", key);
    return reply.type === "integer" ? integerOf(reply) : NO_KEY;
  };
  const findings: string[] = [];
  for (const [database, { samples }] of tally.databases) {
    if (samples.length === 0) continue;
    await node.require("SELECT", database);
    const times = await Promise.all(
      samples.map(({ key }) => expiryOf?.(database, key) ?? ask(key)),
    );
    const wrong = samples.find(
      ({ expiry }, at) => times[at] !== NO_KEY && times[at] !== (expiry || NO_EXPIRY),
    );
    if (wrong !== undefined)
      findings.push(`the key ${shownKey(wrong.key)} of database ${database} has another expiry`);
  }
  return findings;
}
