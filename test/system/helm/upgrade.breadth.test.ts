// Replaces the members of the previous chart and image one at a time, as `helm upgrade` does.
import { describe, expect, it } from "vitest";
import { PREVIOUS, releasedMain } from "../../long/package/released.ts";
import { onLoopback } from "../helpers/deploy-loopback.ts";
import { until } from "../helpers/until.ts";
import { chartMembers, render } from "./chart.ts";
import { previousChart } from "./chart-folders.ts";

const SECRETS = { password: "the password", cluster: "the secret of the cluster" };

// Runs alone, because stopping members hand over their roles.
describe.runIf(process.platform === "linux")("an upgrade of the chart", () => {
  it.for(["strict", "ring", "standalone"])(
    "keeps the data in the mode %s",
    async (mode, context) => {
      const main = releasedMain(context, PREVIOUS.release);
      const previous = { name: "ringlet", chart: previousChart(context) };
      const specs = chartMembers(await render(context, { mode }, undefined, previous), SECRETS);
      const upgraded = chartMembers(await render(context, { mode }), SECRETS);
      const members = await onLoopback(specs);
      const running = await Promise.all(members.map((member) => member.start({ main })));
      for (const member of members) await until(member.isHealthy);
      expect(await members[0]!.send(SECRETS.password, "INCR", "runs")).toBe(1);

      for (const [i, member] of members.entries()) {
        running[i]!.process.kill("SIGTERM");
        expect((await running[i]!.ended).code).toBe(0);
        await member.start({ as: upgraded[i]! });
        for (const each of members) await until(each.isHealthy);
        expect(await member.send(SECRETS.password, "INCR", "runs")).toBe(i + 2);
      }
    },
  );
});
