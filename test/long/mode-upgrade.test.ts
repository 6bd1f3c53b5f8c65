// Upgrades clusters of the previous release member by member, without a flag for the mode.
import { join } from "node:path";
import { expect, it } from "vitest";
import { breadth } from "../breadth.ts";
import { ClusterMember, freePorts } from "../system/helpers/cluster-harness.ts";
import { temporaryFolder } from "../system/helpers/restartable-server.ts";
import { PREVIOUS, releasedMain } from "./package/released.ts";

const STRICT = ["--strict", "all"];
const CASES = [
  { name: "a ring without disks", count: 3, hasDisks: false, flags: [] },
  { name: "a strict cluster without disks", count: 3, hasDisks: false, flags: STRICT },
  ...breadth(
    [],
    [
      { name: "a ring of two without disks", count: 2, hasDisks: false, flags: [] },
      { name: "a ring of four with disks", count: 4, hasDisks: true, flags: [] },
      { name: "a strict cluster with disks", count: 3, hasDisks: true, flags: STRICT },
      { name: "a strict pair with disks", count: 2, hasDisks: true, flags: STRICT },
    ],
  ),
];

it.for(CASES)("$name keeps its mode and its keys", async ({ count, hasDisks, flags }, context) => {
  const released = releasedMain(context, PREVIOUS.release);
  const [ports, root] = [await freePorts(count * 3), temporaryFolder()];
  const at = (index: number) => `127.0.0.1:${ports[index]}`;
  const peers = Array.from({ length: count }, (_, i) => at(i * 3 + 1)).join();
  const start = async (i: number, more: readonly string[], main?: string) => {
    const own = [
      "--listen",
      at(i * 3),
      "--dyn-listen",
      at(i * 3 + 1),
      "--stats-listen",
      at(i * 3 + 2),
    ];
    const storage = hasDisks ? ["--data", join(root, `${i}`)] : [];
    const options = { main, flags: [...own, "--peers", peers, ...storage, ...more] };
    const member = new ClusterMember(ports[i * 3]!, ports[i * 3 + 1]!, options);
    await member.start();
    return member;
  };
  const members = await Promise.all(
    Array.from({ length: count }, (_, i) => start(i, flags, released)),
  );
  for (const member of members) await member.ready();
  await members[0]!.send(["SET", "order", "paid"]);

  for (const i of members.keys()) {
    for (const member of members) await member.linkedTo(members);
    await members[i]!.stop();
    // The first member keeps its flags, and the others drop the one for the mode.
    const member = await start(i, i === 0 ? flags : []);
    members[i] = member;
    await member.ready();
    const { strict } = JSON.parse(await member.page("/ring"));
    expect(strict !== undefined).toBe(flags === STRICT);
    expect(await member.send(["GET", "order"], ["INCR", "upgrades"])).toEqual([
      "$4\r\npaid\r\n",
      `:${i + 1}\r\n`,
    ]);
  }
});
