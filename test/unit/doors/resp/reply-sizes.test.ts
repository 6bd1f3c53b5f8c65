// Tests when a member with strict databases examines requests for the size of their replies.
import { expect, it, onTestFinished, vi } from "vitest";
import { ReplySizes } from "../../../../src/doors/resp/reply-sizes.ts";
import { range, start, strict } from "./cluster-clients.ts";

it("a follower foresees large replies only while many clients wait", async () => {
  const { nodes, connect, ask, roundTrips } = await start(strict(false));
  const follower = nodes.find(({ served }) => !served!.dispatcher.strict!.group.leads)!;
  const client = connect(follower);
  await ask(client, "SETRANGE large 300000 x");
  const forecast = vi.spyOn(ReplySizes.prototype, "forecast");
  onTestFinished(() => forecast.mockRestore());
  const foreseen = () =>
    forecast.mock.results.splice(0).filter(({ value }) => value !== undefined).length;

  const burst = range(12).map(() => connect(follower));
  for (const one of burst) one.send(["GET", "large"]);
  expect(foreseen()).toBeGreaterThanOrEqual(5);
  for (const one of burst.slice(6)) one.hangUp();
  await roundTrips(10);

  for (const _ of range(8)) {
    client.send(["GET", "large"]);
    await roundTrips(3);
    expect(client.take().length).toBeGreaterThan(300_000);
  }
  expect(foreseen()).toBe(0);
});
