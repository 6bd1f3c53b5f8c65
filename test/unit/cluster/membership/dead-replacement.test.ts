// Tests a membership change whose joining member dies when it is too late to cancel.
import { expect, it } from "vitest";
import { RuleRing } from "../../ring/rules/ring-under-rule.ts";

it("a change completes if the replacement of a dead member dies while it serves reads", async () => {
  const ring = await RuleRing.whole({ disks: true, areChanging: true });
  const { keeper } = ring.node(0).served!.node.ring!;
  const replace = async (index: number, host: string) => {
    const { place } = ring.node(index);
    await ring.reaches(0, 1);
    expect(
      await ring.ask(0, "RINGLET", "MEMBER", "REPLACE", `${place.host}:8101`, `${host}:8101`),
    ).toContain("takes the place");
    return ring.cluster.join({ ...place, host });
  };
  expect(await ring.ask(0, "SET", "key", "value")).toBe("OK");
  await ring.until(() =>
    ring.cluster.nodes.every(({ served }) => !served!.node.ring!.keeper.decisions.lacksVotes),
  );
  ring.node(2).die();
  const first = await replace(2, "10.0.9.1");
  await ring.until(() => keeper.document.change?.step === "reading");
  first.die();
  await ring.until(() => keeper.document.change === undefined);
  expect(await ring.ask(0, "SET", "later", "value")).toBe("OK");

  await replace(3, "10.0.9.2");
  await ring.until(() => keeper.document.change === undefined);
  const client = await ring.client(4, "DC_ONE");
  expect(await client.ask("MGET", "key", "later")).toEqual(["value", "value"]);
});
