/**
 * The final contents of keys, as ordinary read commands returned them, and the checker which
 * requires that every member returns the same contents.
 */
import type { Reply } from "../../client/replies.ts";
import type { Problem } from "../problem.ts";

export interface KeyContents {
  /** The reply to TYPE. */
  readonly type: string;
  /** The reply to PEXPIRETIME. */
  readonly expiresAt: Reply;
  /** The whole value. Sets and hashes are sorted, and a HyperLogLog is represented by its count. */
  readonly value: Reply;
  /** The expiry times of a hash's fields, in the order of the fields. */
  readonly fieldExpiries?: Reply;
  /** A stream's last ID, and its groups with their last IDs and pending entries. */
  readonly groups?: Reply;
  /** The parameters and counts of a Bloom filter, whose `value` lists the items that it reports. */
  readonly layers?: Reply;
}

/** The contents of each key on one member. */
export type Contents = ReadonlyMap<string, KeyContents>;

/** `members` maps each member to the contents that it returned at DC_ONE. */
export function checkContents(members: ReadonlyMap<string, Contents>): Problem[] {
  const [first] = members.values();
  return [...(first?.keys() ?? [])].flatMap((key) => {
    const texts = [...members].map(([host, all]) => [host, JSON.stringify(all.get(key))] as const);
    if (texts.some(([, text]) => text.includes('{"error":')))
      return [{ checker: "contents", text: `${key} cannot be read: ${texts}`, operations: [] }];
    if (texts.every(([, text]) => text === texts[0]![1])) return [];
    const held = texts.map(([host, text]) => `\n      ${host} ${text.slice(0, 1000)}`).join("");
    return [{ checker: "contents", text: `members differ in ${key}:${held}`, operations: [] }];
  });
}

/** Returns the items of an array reply, and no items for any other reply. */
export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  return Array.isArray(reply) ? reply : [];
}

/** Returns the consecutive pairs of a list such as a reply to HGETALL. */
export function pairsOf(reply: Reply | undefined): [string, string][] {
  const items = itemsOf(reply).map(String);
  return items.flatMap((item, i): [string, string][] =>
    i % 2 === 0 ? [[item, items[i + 1]!]] : [],
  );
}

/** Returns the ID and the first value of each entry of a reply to XRANGE. */
export function entriesOf(reply: Reply | undefined): [id: string, value: string][] {
  return itemsOf(reply).map((entry) => {
    const [id, fields] = itemsOf(entry);
    return [String(id), String(itemsOf(fields)[1])];
  });
}

/** Returns the IDs of the entries in a reply to XREADGROUP on one stream. */
export function deliveredIds(reply: Reply | undefined): string[] {
  return entriesOf(itemsOf(itemsOf(reply)[0])[1]).map(([id]) => id);
}
