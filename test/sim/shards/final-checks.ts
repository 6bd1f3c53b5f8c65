/** Checks the state of a sharded cluster after all faults have healed. */
import { keySlot } from "../../../src/base/key-slot.ts";
import { latin1 } from "../../../src/base/latin1.ts";
import type { EmbeddedStore } from "../../../src/store/embedded-store.ts";
import { tableDigest } from "../../../src/store/replication/table-digest.ts";
import type { ShardedWorld } from "./sharded-world.ts";

/** Returns why the cluster has not come to rest, or undefined if it has. */
export function whyUnsettled(world: ShardedWorld): string | undefined {
  const { newest } = world.documents;
  if (newest.split !== undefined) return "a split has not ended";
  for (const { name } of world.group.nodes) {
    const process = world.at(name);
    if (process === undefined) return `${name} is down`;
    const { shards, member, machine } = process;
    const { own, version } = shards.map;
    if (version !== newest.version) return `${name} has an old document`;
    if (shards.splits.isCopy) return `${name} still has a copy`;
    if (own === undefined) continue;
    if (!member.isReady) return `${name} is not ready: ${member.reason}`;
    if (shards.slots?.version !== own.slots.version)
      return `${name} has the slots ${machine.slots}`;
    if (machine.store!.hidden !== undefined) return `${name} has not deleted the keys that moved`;
    if (machine.index !== world.at(own.members[0]!)?.machine.index) return `${name} lags`;
  }
  return undefined;
}

/** Returns the problems of a cluster at rest. Each of `keys` must exist. */
export function problemsAtRest(world: ShardedWorld, keys: readonly string[]): string[] {
  const problems: string[] = [];
  const found = new Set<string>();
  for (const { name } of world.group.nodes) {
    const { shards, machine, member } = world.at(name)!;
    const { own } = shards.map;
    const { store } = machine;
    if (own === undefined) {
      const hasFiles = Object.keys(world.diskOf(name).files()).length > 0;
      if (store !== undefined || hasFiles) problems.push(`the spare member ${name} has data`);
      continue;
    }
    if (String(machine.slots) !== String(own.slots)) {
      problems.push(`${name} owns ${machine.slots}, and the document says ${own.slots}`);
    }
    const first = world.at(own.members[0]!)!.machine;
    if (
      tableDigest(store!, 0) !== tableDigest(first.store!, 0) ||
      machine.of.digest !== first.of.digest
    ) {
      problems.push(`${name} differs from ${own.members[0]}`);
    }
    if (member.own.raft!.configuration.voters.length !== own.members.length) {
      problems.push(`the shard of ${name} lacks voters`);
    }
    for (const key of keysIn(store!)) {
      found.add(latin1(key));
      if (!own.slots.has(keySlot(key))) problems.push(`${name} has the foreign key ${latin1(key)}`);
    }
  }
  const lost = keys.filter((key) => !found.has(key));
  if (lost.length > 0) problems.push(`keys are lost: ${lost.join(" ")}`);
  return problems;
}

function* keysIn({ databases: [database] }: EmbeddedStore): Generator<Uint8Array> {
  for (let step = database!.walkAll(0); ; step = database!.walkAll(step.next)) {
    for (const entry of step.entries) yield database!.key(entry);
    if (step.next === 0) return;
  }
}
