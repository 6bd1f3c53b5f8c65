// A member of a release without ACL users would not enforce them, so no user can be created.
import { expect, it } from "vitest";
import { connectRedis } from "../system/cluster/history.ts";
import { places, startCluster } from "../system/helpers/cluster-harness.ts";
import { releasedMain } from "./package/released.ts";

it("refuses ACL changes while a member runs 1eb10f76, and serves clients", async (context) => {
  const released = { main: releasedMain(context, "1eb10f76") };
  const cluster = await startCluster({
    places: places(3),
    runOf: (index) => (index === 2 ? released : {}),
  });
  await cluster.ready();
  const client = await connectRedis(cluster.members[0]!);
  const create = () => client.call("ACL", "SETUSER", "app", "on", ">pw");
  await expect(create()).rejects.toThrow(/no user was changed: not every member/);
  await cluster.members[2]!.kill();
  await expect(create()).rejects.toThrow(/no user was changed: not every member/);
  expect(await client.call("ACL", "USERS")).toEqual(["default"]);
  expect(await client.set("key", "value")).toBe("OK");
});
