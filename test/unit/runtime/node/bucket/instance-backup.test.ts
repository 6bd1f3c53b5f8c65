// The health of an instance whose bucket no owner knows.
import { expect, it } from "vitest";
import { VERDICTS } from "../../../../../src/health/rule.ts";
import { InstanceBackup } from "../../../../../src/runtime/node/bucket/instance-backup.ts";

const link = { url: "s3://bucket/a", bucket: { runtime: { monotonic: () => 0 } } };
const owners = [{ host: "10.0.0.1", port: 8101 }];
const healthOf = (pilot) => new InstanceBackup(link, {}).health({ state: {}, owners, ...pilot });

it("stays unknown if no owner answers", async () => {
  const links = { dial: () => Promise.reject(new Error("refused")) };
  expect(await healthOf({ links })).toMatchObject({
    status: "unknown",
    summary: "Unknown: the owner 10.0.0.1:8101 did not answer (refused).",
  });
});

it.each(Object.values(VERDICTS))("is the worse of degraded and an owner's %s", async (status) => {
  const owner = { served: { clusterHealth: () => ({ status, summary: "own" }), ring: {} } };
  const isWorse = status === "degraded" || status === "unavailable";
  expect(await healthOf({ owner })).toMatchObject(
    isWorse
      ? { status, summary: "own" }
      : { status: "degraded", summary: expect.stringContaining("is not being backed up") },
  );
});
