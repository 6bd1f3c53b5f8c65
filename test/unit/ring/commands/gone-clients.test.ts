// A ring does not send the writes of a client that has disconnected.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { ABANDONED } from "../../../../src/base/outcome-texts.ts";
import { failsRunOf, requireClients } from "../../../../src/ring/commands/batches/gone-clients.ts";

const DEADLINE = Number.POSITIVE_INFINITY;

it("a batch is abandoned if the check of its connection finds the client gone", async () => {
  let check: Promise<void> | undefined = sleep(0).then(() => {
    origin.isGone = true;
    check = undefined;
  });
  const origin = { isGone: false, untilChecked: () => check };
  const error = await requireClients([{ origin }], DEADLINE)?.catch((thrown) => thrown);
  expect(error).toMatchObject({ code: "NOT_COORDINATING", message: ABANDONED });
  expect(failsRunOf(origin, error, DEADLINE)).toBe(true);
  // The commands of the other clients in the batch are sent again.
  expect(failsRunOf({ ...origin, isGone: false }, error, DEADLINE)).toBe(false);
});
