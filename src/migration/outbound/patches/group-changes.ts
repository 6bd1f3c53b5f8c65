// Collects the changes of the consumer groups of a stream, and repeats their result on the target.
// commands/stream/group-elements.ts describes the elements.

import { fromLatin1 } from "../../../base/latin1.ts";
import { CONSUMERS, GROUPS, PENDING } from "../../../commands/stream/group-elements.ts";
import {
  groupAt,
  type PendingEntry,
  pendingAt,
  type StoredGroup,
} from "../../../commands/stream/groups.ts";
import { formatId, numberIn, type StreamId } from "../../../commands/stream/ids.ts";
import type { Words } from "../../../native-snapshot/commands/command-words.ts";
import { itemsOf, numberOf } from "../../../native-snapshot/commands/reply-values.ts";
import { RELEASED_MS } from "../../../rdb/read-stream.ts";
import { decodeChange, type NamedChange } from "./element-changes.ts";
import { commandsEndingWith, commandsWith, type PatchedKey, requirePatch } from "./patcher.ts";

interface GroupChange {
  position?: StoredGroup;
  /** False for a consumer that was deleted. */
  readonly consumers: Map<string, boolean>;
  /** Undefined for an entry that is no longer pending. In the order of the last changes. */
  readonly pending: Map<StreamId, PendingEntry | undefined>;
}

/** The name of a consumer or the ID of a pending entry follows the type and the group's number. */
const OWNED_AT = CONSUMERS.length + 4;

/** Methods throw or reject with PatchFailed. */
export class GroupChanges {
  readonly #names: Map<number, string>;
  readonly #changes = new Map<number, GroupChange>();
  /** The groups that the target has. A new group never gets the number of an earlier one. */
  readonly #before: ReadonlyMap<number, string>;

  /** `names` has the names of the groups by their numbers, and is updated. */
  constructor(names: Map<number, string>) {
    this.#names = names;
    this.#before = new Map(names);
  }

  /** `name` is the name of the element. */
  add(name: string, change: NamedChange): void {
    const exists = change.value !== undefined;
    if (name.startsWith(GROUPS)) {
      if (exists) this.#setGroup(decodeChange(change, groupAt));
      else this.#removeGroup(name.slice(GROUPS.length));
      return;
    }
    requirePatch(name.startsWith(CONSUMERS) || name.startsWith(PENDING));
    const { consumers, pending } = this.#changeOf(numberIn(name, CONSUMERS.length));
    const rest = name.slice(OWNED_AT);
    if (name.startsWith(CONSUMERS)) consumers.set(rest, exists);
    else {
      pending.delete(rest);
      pending.set(rest, exists ? decodeChange(change, pendingAt) : undefined);
    }
  }

  /** Applies everything but the last delivered IDs and the counters. */
  async applyDeliveries(copy: PatchedKey): Promise<void> {
    const { key, run } = copy;
    const onlyIn = (one: ReadonlyMap<number, string>, other: ReadonlyMap<number, string>) =>
      [...one].flatMap(([number, name]) => (other.has(number) ? [] : [fromLatin1(name)]));
    await run([
      ...onlyIn(this.#before, this.#names).map((name) => ["XGROUP", "DESTROY", key, name]),
      ...onlyIn(this.#names, this.#before).map((name) => ["XGROUP", "CREATE", key, name, "0"]),
    ]);
    for (const [number, name] of this.#names) {
      if (!this.#changes.has(number)) continue;
      const { consumers, pending } = this.#changeOf(number);
      const group = fromLatin1(name);
      const acknowledged = [...pending].flatMap(([id, entry]) => (entry ? [] : formatId(id)));
      const entries = [...pending.values()].filter((entry) => entry !== undefined);
      const claims = await run(claimsOf(copy, group, entries));
      const counts = claims.map((one) => itemsOf(one).length + numberOf(one));
      requirePatch(counts.reduce((sum, count) => sum + count, 0) === entries.length);
      await run([
        ...commandsEndingWith(["XACK", key, group], acknowledged),
        ...[...consumers].map(([consumer, exists]) => {
          const action = exists ? "CREATECONSUMER" : "DELCONSUMER";
          return ["XGROUP", action, key, group, fromLatin1(consumer)];
        }),
      ]);
    }
  }

  async applyPositions({ key, run }: PatchedKey): Promise<void> {
    const positions = [...this.#names.keys()].flatMap(
      (one) => this.#changes.get(one)?.position ?? [],
    );
    await run(
      positions.map(({ name, lastId, entriesRead }) => {
        const position = [formatId(lastId), "ENTRIESREAD", `${entriesRead}`];
        return ["XGROUP", "SETID", key, fromLatin1(name), ...position];
      }),
    );
  }

  #changeOf(number: number): GroupChange {
    const change = this.#changes.get(number) ?? { consumers: new Map(), pending: new Map() };
    this.#changes.set(number, change);
    return change;
  }

  #setGroup(group: StoredGroup): void {
    this.#names.set(group.number, group.name);
    this.#changeOf(group.number).position = group;
  }

  /** The kernel also removes an element in order to replace it, so the group may come back. */
  #removeGroup(name: string): void {
    const [number] = [...this.#names].find(([, other]) => other === name) ?? [];
    requirePatch(number !== undefined);
    this.#names.delete(number);
  }
}

/** Returns commands that each reply with the IDs, or the number, of the entries that they have set. */
function claimsOf(
  { key, isOnRinglet }: PatchedKey,
  group: Uint8Array,
  entries: readonly PendingEntry[],
): Words[] {
  const batches: PendingEntry[][] = [];
  for (const entry of entries) {
    const batch = batches.at(-1);
    if (batch !== undefined && isSameDelivery(batch[0]!, entry)) batch.push(entry);
    else batches.push([entry]);
  }
  return batches.flatMap((batch) => {
    const { consumer, deliveredMs, deliveries, release } = batch[0]!;
    const options = ["RETRYCOUNT", `${deliveries}`, "FORCE"];
    // Other servers get a released entry as in an export.
    const time = ["TIME", `${release === undefined ? deliveredMs : RELEASED_MS}`];
    return commandsWith(
      batch.map(({ id }) => [formatId(id)]),
      (ids) =>
        release !== undefined && isOnRinglet
          ? ["XNACK", key, group, "FAIL", "IDS", `${ids.length}`, ...ids, ...options]
          : [
              "XCLAIM",
              key,
              group,
              fromLatin1(consumer),
              "0",
              ...ids,
              ...time,
              ...options,
              "JUSTID",
            ],
    );
  });
}

const isSameDelivery = (one: PendingEntry, other: PendingEntry): boolean =>
  one.consumer === other.consumer &&
  one.deliveredMs === other.deliveredMs &&
  one.deliveries === other.deliveries &&
  (one.release === undefined) === (other.release === undefined);
