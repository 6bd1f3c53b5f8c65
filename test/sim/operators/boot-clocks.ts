/**
 * Restarts one rack of a quiet ring with a wrong clock, and corrects the clock later. Checks as a
 * client that keys and fields are readable at a quorum until their true expiry, and no longer.
 */
import { isError } from "../../../src/sim/client/replies.ts";
import type { SimNode } from "../../../src/sim/cluster.ts";
import { request, sleep } from "../offline/scene.ts";
import { demand, demandRecovery, type Scene, Violation } from "./scene.ts";

const WRONG_MS = 3_600_000;
/** Longer than a run, but shorter than WRONG_MS. */
const LASTING_MS = 900_000;
/** The time to live of the keys that expire while the rack is down, in ms. */
const BRIEF_MS = 300;

/** The writes that create each kind of key, and a read that returns 1 while the key is live. */
const KINDS: readonly (readonly [writes: string, read: string])[] = [
  ["SET key 1 PX ttl", "STRLEN key"],
  ["INCR key; PEXPIRE key ttl", "EXISTS key"],
  ["SADD key a; PEXPIRE key ttl", "SCARD key"],
  ["ZADD key 1 a; PEXPIRE key ttl", "ZCARD key"],
  ["HSETEX key PX ttl FIELDS 1 a 1", "HEXISTS key a"],
  ["HSET key a 1 b 2; HPEXPIRE key ttl FIELDS 1 a", "HEXISTS key a"],
];

const KEYS = [LASTING_MS, BRIEF_MS].flatMap((ttlMs) =>
  KINDS.map(([writes, read], kind) => {
    const words = (text: string) =>
      text.replace("ttl", `${ttlMs}`).replace("key", `lease:${kind}:${ttlMs}`).split(" ");
    return { writes: writes.split("; ").map(words), read: words(read), lasts: ttlMs > BRIEF_MS };
  }),
);

/** `areStampsAhead` is true after all clocks were set back. No collection expires before its stamp. */
export async function bootWithWrongClock(scene: Scene, areStampsAhead: boolean): Promise<void> {
  const keys = KEYS.filter(({ lasts }) => lasts || !areStampsAhead);
  const { world, cluster } = scene;
  const random = scene.random.fork("boot clock");
  const rackOf = (node: SimNode) => node.served!.node.ring!.topology.self.rack;
  const rack = rackOf(random.pick(cluster.nodes));
  const wrong = cluster.nodes.filter((node) => rackOf(node) === rack);
  const offMs = random.pick([-1, 1, 1, 1]) * WRONG_MS;
  await demand(scene, "liveness", () => writeKeys(scene, keys, random.pick(cluster.nodes)));
  scene.note("a rack of a quiet ring started with a wrong clock", wrong);
  for (const node of wrong) node.crash("process");
  await sleep(world, 2 * BRIEF_MS);
  for (const node of wrong) {
    node.jumpClock(offMs);
    node.start();
  }
  await sleep(world, random.between(200, 2000));
  for (const node of wrong) node.jumpClock(-offMs);
  // Reading all the time also covers the first moments of the new links.
  const reads = cluster.nodes.map((node) =>
    demand(scene, "liveness", () => readKeys(scene, keys, node)),
  );
  await Promise.all(reads);
  await demandRecovery(scene);
  for (const node of cluster.nodes)
    await demand(scene, "liveness", () => readKeys(scene, keys, node));
}

/** Resolves to the reason if a write has failed. */
async function writeKeys(
  scene: Scene,
  keys: typeof KEYS,
  node: SimNode,
): Promise<string | undefined> {
  const commands = keys.flatMap(({ writes }) => writes);
  const replies = await request(scene, node, commands);
  return replies?.some(isError) === false ? undefined : `${node.host} refuses writes`;
}

/** Resolves to the reason if a read has failed. Throws Violation for a wrong reply. */
async function readKeys(
  scene: Scene,
  keys: typeof KEYS,
  node: SimNode,
): Promise<string | undefined> {
  const commands = keys.map(({ read }) => read);
  const replies = await request(scene, node, commands);
  for (const [at, reply] of replies?.entries() ?? []) {
    const { read, lasts } = keys[at]!;
    if (isError(reply) || reply === Number(lasts)) continue;
    const fault = lasts ? "is gone before its true expiry" : "has outlived its expiry";
    throw new Violation("expiry", `${read.join(" ")} at ${node.host}: the key ${fault}`);
  }
  return replies?.some(isError) === false ? undefined : `${node.host} refuses reads`;
}
