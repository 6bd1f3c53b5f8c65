/** Helpers for the tests of `ringlet migrate` from a Ringlet source. */

import { expect, onTestFinished } from "vitest";
import { until } from "../helpers/until.ts";
import { contentsOf } from "./contents.ts";
import { FOLLOWING, type Run, startMigration } from "./migration.ts";
import { connect, type Endpoint } from "./servers.ts";

type Port = Pick<Endpoint, "port">;

export const COMPLETE = "the target has every write";
export const VERIFIED = /has every write of .*\. The keys were verified/;
/** Entries that XNACK has released arrive with a consumer, as in an export. */
export const RELEASES = /^XNACK/;
export const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

/** Starts a migration, and waits until it has copied all keys once. */
export async function follow(source: Port, target: Port, ...flags: string[]): Promise<Run> {
  const run = startMigration(source, target, ...flags);
  await run.shows(FOLLOWING);
  return run;
}

/**
 * Keeps several increments of a key in flight until the source is paused. Resolves to a function
 * that returns the highest acknowledged value.
 */
export async function startCounting({ port }: Port, key: string): Promise<() => number> {
  const { client } = connect(port);
  let [acknowledged, isRunning] = [0, true];
  onTestFinished(() => void (isRunning = false));
  const count = async () => {
    while (isRunning) {
      const value = await client.incr(key).then(Number, () => 0);
      acknowledged = Math.max(acknowledged, value);
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
  };
  for (let loops = 3; loops > 0; loops--) void count();
  await until(() => acknowledged > 0);
  return () => acknowledged;
}

export async function isPaused({ client }: Endpoint): Promise<boolean> {
  return (await client.info("clients")).includes("paused_actions:write");
}

/** Compares every key, including idle consumers and the counters of groups. */
export async function expectEqual(source: Endpoint, target: Endpoint, databases = 16) {
  const expected = await contentsOf(source, { databases });
  expect(Object.keys(expected).length).toBeGreaterThan(0);
  const found = await contentsOf(target, { databases });
  // A comparison of everything would be too long to show the difference.
  for (const key of Object.keys({ ...expected, ...found })) {
    expect(found[key], key).toEqual(expected[key]);
  }
}
