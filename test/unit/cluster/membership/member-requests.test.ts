// Tests the errors for membership requests that are not currently possible, and the accepted
// address formats.
import { expect, it } from "vitest";
import type { KeeperMember } from "./keeper-member.ts";
import { Keepers } from "./keepers.ts";

const NEW = { host: "10.200.0.1", port: 8101 };
const OTHER = { host: "10.200.0.2", port: 8101 };

it("a second change is refused and the first is named, even before its new member is up", async () => {
  const { memberRequests } = new Keepers(6).members.get(0)!.keeper;
  const world = new Keepers(6);
  const [one, other] = [0, 3].map((index) => world.members.get(index)!.keeper);
  let isBegun = false;
  void one!.memberRequests.join({ address: NEW }).then(() => {
    isBegun = true;
  });
  await world.until(() => isBegun && other!.version === 1, 5000);
  const isUnderWay = {
    code: "RING_BUSY",
    message: expect.stringContaining("another change is under way: 10.200.0.1:8101 joins rack r0"),
  };
  await expect(other!.memberRequests.join({ address: OTHER })).rejects.toMatchObject(isUnderWay);
  const leave = { action: "leave", member: "10.0.1.1:8101" } as const;
  await expect(other!.memberRequests.part(leave)).rejects.toMatchObject(isUnderWay);
  expect(memberRequests.plan({ adds: [], removes: ["10.0.3.1:8101"] })).toContain("What moves");
});

it("members are found by any spelling of their address, and a duplicate address is refused", () => {
  const world = new Keepers(6);
  const { memberRequests, document } = world.members.get(0)!.keeper;
  const move = (index: number, host: string) => {
    for (const { keeper } of world.members.values()) {
      Object.assign(keeper.document.members[index]!.address, { host });
    }
  };
  move(3, "FD00::0:1");
  const names = ["[fd00::1]:8101", " [FD00:0:0:0:0:0:0:1]:8101 ", document.members[3]!.place];
  for (const name of names)
    expect(memberRequests.plan({ adds: [], removes: [name] })).toContain("-");
  expect(() =>
    memberRequests.plan({ adds: [{ address: NEW }, { address: NEW }], removes: [] }),
  ).toThrow(
    "10.200.0.1:8101 is already the address of a member: give the new member a different address",
  );
  expect(() => memberRequests.plan({ adds: [], removes: ["nobody"] })).toThrow(
    "there is no member nobody",
  );
});

it("a joining member's request to cancel the change gets a result or a ring error", async () => {
  const world = new Keepers(6);
  let comes: KeeperMember | undefined;
  void world.members
    .get(0)!
    .keeper.memberRequests.join({ address: NEW })
    .then((joined) => {
      comes = world.start(joined);
    });
  const hasTokens = ({ keeper, index }: KeeperMember) =>
    keeper.document.members.some((member) => member.index === index && member.tokens.length > 0);
  await world.until(() => comes !== undefined && hasTokens(comes), 5000);
  expect(comes!.keeper.document.change).toBeDefined();
  let answer: unknown;
  comes!.keeper.memberRequests.cancel().then(
    (text) => {
      answer = text;
    },
    ({ code }) => {
      answer = code;
    },
  );
  await world.until(() => answer !== undefined, 5000);
  expect(answer).toMatch(/^called off|^RING_/);
});

it("a join that loses against another update of the topology is refused as busy", async () => {
  const world = new Keepers(6);
  const { keeper } = world.members.get(0)!;
  let code: unknown;
  void keeper.decide({ ...keeper.document, version: 1 });
  keeper.memberRequests.join({ address: NEW }).catch((error) => {
    code = error.code;
  });
  await world.until(() => code !== undefined, 5000);
  expect(code).toBe("RING_BUSY");
  expect(keeper.document).toMatchObject({ version: 1 });
  expect(keeper.document.change).toBeUndefined();
});
