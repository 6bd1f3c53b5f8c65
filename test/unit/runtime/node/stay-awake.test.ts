// When a node looks for the next request instead of sleeping.
import { expect, it } from "vitest";
import { StayAwake } from "../../../../src/runtime/node/stay-awake.ts";

const turnsAskedFor = () =>
  process.getActiveResourcesInfo().filter((kind) => kind === "Immediate").length;

it("asks for turns only behind requests that follow each other closely, and not for long", async () => {
  let now = 0;
  const awake = new StayAwake({ monotonic: () => now });
  const hearAt = (ms: number) => {
    now = ms;
    awake.heard();
  };
  const before = turnsAskedFor();
  for (const ms of [1, 2, 2.1]) hearAt(ms);
  expect(turnsAskedFor()).toBe(before);
  for (const ms of [2.11, 2.12]) hearAt(ms);
  expect(turnsAskedFor()).toBe(before + 1);
  for (let turn = 0; turn < 8; turn++) await new Promise((resolve) => setImmediate(resolve));
  const later = turnsAskedFor();
  hearAt(2.13);
  expect(turnsAskedFor()).toBe(later + 1);
});
