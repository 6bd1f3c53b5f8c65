// A ring does not send the writes of a client that has disconnected.
import { setTimeout as sleep } from "node:timers/promises";
import { expect, it } from "vitest";
import { ClientsGone, requireClients } from "../../../../src/ring/commands/batches/gone-clients.ts";

it("a batch is abandoned if the check of its connection finds the client gone", async () => {
  let check: Promise<void> | undefined = sleep(0).then(() => {
    origin.isGone = true;
    check = undefined;
  });
  const origin = { isGone: false, untilChecked: () => check };
  await expect(requireClients([{ origin }])).rejects.toThrow(ClientsGone);
});
