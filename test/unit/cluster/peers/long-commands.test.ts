// Tests when reports of progress lead to keep-alive frames and to later deadlines.
import { expect, it } from "vitest";
import { Settings } from "../../../../src/base/settings/settings.ts";
import { LongCommands, MAX_EXTENSION_MS } from "../../../../src/cluster/peers/long-commands.ts";

function member() {
  const state = { now: 0, silentMs: 0, causes: [] as string[] };
  const commands = new LongCommands({
    runtime: { monotonic: () => state.now },
    settings: new Settings({ requestTimeoutMs: 1000 }),
    peers: { workedAt: Number.NEGATIVE_INFINITY },
    hub: {
      keepAlive: ({ cause, silentMs }) => {
        state.causes.push(cause);
        state.silentMs = silentMs;
      },
    },
  });
  const report = (times: number, gapMs: number) => {
    for (let i = 0; i < times; i++, state.now += gapMs) commands.progress();
  };
  return { state, commands, report };
}

it("short commands send no keep-alive frames, however many there are", async () => {
  const { state, commands, report } = member();
  for (let i = 0; i < 100; i++) {
    report(40, 1);
    await undefined;
  }
  expect(state.causes).toEqual([]);
  expect(commands.extended(state.now)).toBe(state.now);
});

it("a long command sends frames at least once per heartbeat, and extends deadlines within a limit", () => {
  const { state, commands, report } = member();
  report(1001, 1);
  expect(state.causes.length).toBeGreaterThanOrEqual(20);
  expect([state.causes[0], state.causes.at(-1)]).toEqual(["earlyCommand", "longCommand"]);
  expect(commands.extended(500)).toBe(2000);
  expect(commands.extended(3000)).toBe(3000);
  report(7000, 10);
  expect(commands.extended(500)).toBe(500 + MAX_EXTENSION_MS);
});

it("a process that was paused during a short command extends no deadline", () => {
  const { commands, report } = member();
  report(3, 2000);
  expect(commands.extended(500)).toBe(500);
});

it("a script extends no deadline", () => {
  const { commands, report } = member();
  commands.scriptRuns(4000);
  report(1000, 1);
  expect(commands.extended(500)).toBe(500);
});

it("a long copy announces a silence, which grows after a slow copy and is not announced afterwards", async () => {
  const { state, commands, report } = member();
  commands.progress(20e6);
  expect(state.silentMs).toBeCloseTo(300);
  state.now += 1000;
  await undefined;
  commands.progress(10e6);
  expect(state.silentMs).toBeCloseTo(1000);
  await undefined;
  report(100, 1);
  expect(state.silentMs).toBe(3);
  report(2, 200);
  expect(state.silentMs).toBe(600);
});

it("work that never ends stops sending frames", () => {
  const { state, report } = member();
  report(12_100, 10);
  state.causes.length = 0;
  report(100, 10);
  expect(state.causes).toEqual([]);
});
