// Tests complete membership changes in a large cluster: a join, a leave, and the replacement of a
// dead member.
import { expect, it } from "vitest";
import { breadth } from "../../../breadth.ts";
import type { KeeperMember } from "./keeper-member.ts";
import { Keepers } from "./keepers.ts";

const MEMBERS = Number(process.env.RINGLET_MEMBERS ?? breadth(80, 1000));
const KEYS = 10 * MEMBERS;
const NEW = { host: "10.200.0.1", port: 8101 };
const HEIR = { host: "10.200.0.2", port: 8101 };
/** Steps of a change with members that come. */
const VERSIONS = 6;

it(`completes a join, a leave and a replacement among ${MEMBERS} members`, {
  // Every member sends to every other, so the work grows with the square of their number.
  timeout: breadth(600_000, 2_400_000),
}, async () => {
  const world = new Keepers(MEMBERS);
  // Each is in a different rack, so that one rack is rebalanced for the join and another for the
  // leave.
  const [first, leaving, dead] = [0, MEMBERS - 1, MEMBERS >> 1].map(
    (index) => world.members.get(index)!,
  ) as [...[KeeperMember, KeeperMember, KeeperMember]];
  const all = () => [...world.members.values()];
  const keys = Array.from({ length: KEYS }, (_, i) => new TextEncoder().encode(`key${i}`));
  for (const [i, key] of keys.entries()) {
    for (const owner of first.ownersOf(key)) owner.hold(key, key, BigInt(i + 1) << 20n);
  }
  world.stop(dead.index);
  await world.until(() => world.nowMs > 100, 200);
  const before = all().map(({ sent, sentBytes }) => ({ sent, sentBytes }));
  const beganMs = world.nowMs;

  const nameOf = ({ keeper, index }: KeeperMember) => {
    const { address } = keeper.document.members.find((member) => member.index === index)!;
    return `${address.host}:${address.port}`;
  };
  const adds = [
    { address: NEW, rack: "r0" },
    { address: HEIR, instead: nameOf(dead) },
  ];
  await resolved(world, first.keeper.memberRequests.change({ adds, removes: [nameOf(leaving)] }));
  for (const { address } of adds) {
    world.start(await resolved(world, first.keeper.memberRequests.join({ address })));
  }
  leaving.keeper.onLeave(() => {
    void leaving.keeper.letGo().then(() => world.stop(leaving.index));
  });
  const isOver = ({ keeper }: KeeperMember) =>
    keeper.version === VERSIONS && keeper.progress.isClean;
  await world.until(() => !world.members.has(leaving.index) && all().every(isOver), 10_000);

  // All know each step within a second of the first one that does, and nobody lost a link for it.
  for (const [version, { from, to }] of world.spread) {
    expect(to - from, `version ${version}`).toBeLessThan(1000);
  }
  expect(world.closed).toBe(0);
  expect(world.nowMs - beganMs).toBeLessThan(5000);
  const { members } = first.keeper.document;
  expect(members).toHaveLength(MEMBERS);
  expect(members.some(({ index }) => index === leaving.index || index === dead.index)).toBe(false);

  // Each key is at its owners, and nowhere else.
  const lacks = (key: Uint8Array) => (owner: KeeperMember) =>
    owner.store.databases[0]!.peek(owner.store.place(key)) === 0;
  expect(keys.filter((key) => first.ownersOf(key).some(lacks(key))).length).toBe(0);
  expect(all().reduce((sum, { store }) => sum + store.databases[0]!.size, 0)).toBe(3 * KEYS);

  // Each member tells each other one of a version once, and twice besides how far it is; whoever
  // decides sends the changes.
  const sent = all().map((one, i) => {
    const { sent = 0, sentBytes = 0 } = before[i] ?? {};
    return { messages: one.sent - sent, bytes: one.sentBytes - sentBytes };
  });
  const most = Math.max(...sent.map(({ messages }) => messages));
  const usual = sent.map(({ bytes }) => bytes).sort((a, b) => a - b)[MEMBERS >> 1]!;
  if (process.env.RINGLET_MEMBERS) console.log(world.nowMs - beganMs, world.spread, most, usual);
  expect(most / MEMBERS).toBeLessThan(VERSIONS * 4);
  expect(usual / MEMBERS / VERSIONS).toBeLessThan(400);
});

/** Advances virtual time until a promise settles, and returns its result. */
async function resolved<T>(world: Keepers, work: Promise<T>): Promise<T> {
  let isDone = false;
  const done = () => {
    isDone = true;
  };
  work.then(done, done);
  await world.until(() => isDone, 10_000);
  return work;
}
