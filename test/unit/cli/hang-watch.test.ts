// Tests when the supervisor of `--members` takes a member for hung.
import { expect, it, onTestFinished, vi } from "vitest";
import { HangWatch } from "../../../src/cli/members/hang-watch.ts";

const SILENT = { answers: false, computes: false, isLoading: false, scriptMs: 5000 };

it.each([
  ["is idle", { answers: true }, []],
  ["is suspended", {}, [60]],
  ["computes endlessly", { computes: true }, [605]],
  ["runs a script that the settings allow", { computes: true, scriptMs: 3_600_000 }, []],
  ["loads its data", { isLoading: true }, []],
])("watches a member that %s for an hour", async (_, changes, killedAfterSeconds) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { answers, computes, isLoading, scriptMs } = { ...SILENT, ...changes };
  const hung = vi.fn();
  const watch = new HangWatch({
    ping: () => new Promise<void>((resolve) => answers && resolve()),
    isWatched: () => !isLoading,
    scriptMs: () => scriptMs,
    hung,
  });
  if (computes) setInterval(() => watch.computed(), 20_000);
  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(hung.mock.calls.flat()).toEqual(killedAfterSeconds);
});
