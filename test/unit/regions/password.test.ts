// Tests that a region refuses a password that the other regions and its next start would not have.
import { expect, it } from "vitest";
import { places } from "../../../src/sim/cluster.ts";
import { startRing } from "../ring/commands/simulated-ring.ts";
import { wake } from "./awake.ts";

it("refuses CONFIG SET requirepass, and changes no other setting of the command", async () => {
  const ring = await startRing({ places: places({ enam: 1, weur: 1 }), disks: true });
  const [node] = ring.nodes;
  wake(node!);
  const [reply] = await ring.ask(node!, ["CONFIG", "SET", "timeout", "9", "requirepass", "new"]);
  expect(reply).toEqual({ error: expect.stringContaining("only one region") });
  const { settings } = node!.served!.node;
  expect([settings.get("password"), settings.get("idleTimeoutSeconds")]).toEqual(["", 0]);
});
