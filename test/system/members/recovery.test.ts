// Follows the runbook after the loss of a majority. Runs alone, because it kills processes.
import { expect, it } from "vitest";
import { runInProcess } from "../helpers/run-in-process.ts";
import { clientOf, expectKeys, KEYS, metricOf, untilReady, writeKeys } from "./machine.ts";
import { databasesOf, runbook } from "./runbook.ts";

// Only Linux routes all of 127.0.0.0/8 without configuration.
it.runIf(process.platform === "linux")(
  "ringlet recover restores all shards, the ring and the users on the last of three machines",
  async () => {
    const { machines, plan, confirm } = await runbook("The majority is lost", 2);
    const [survivor, ...lost] = machines;
    const admin = clientOf(survivor);
    await admin.call("ACL", "SETUSER", "before", "on");
    // The other two machines are a quorum, so the survivor may not have all writes yet.
    const storedKeys = async () =>
      (await metricOf(survivor, "ringlet_keys")).reduce((sum, keys) => sum + keys, 0);
    await expect.poll(storedKeys).toBe(2 * KEYS.length);
    for (const machine of lost) await machine.stop("SIGKILL");
    expect(await plan()).toMatch(/shard 0: writes after .*shard 1: writes after .*stop the lost/);
    const one = ["group", "recover", "--group", "strict", "--accept-data-loss"];
    expect((await runInProcess([...one, "--node", survivor.host])).stderr).toContain("of 2 shards");

    expect(await confirm().ended).toMatchObject({ code: 0, stderr: "" });
    await untilReady(survivor);
    for (const client of await databasesOf(survivor)) {
      await expectKeys(client);
      await writeKeys(client);
    }
    await admin.call("ACL", "SETUSER", "later", "on");
    expect(await admin.call("ACL", "USERS")).toEqual(["before", "default", "later"]);
  },
  120_000,
);
