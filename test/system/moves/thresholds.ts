/** Every way of moving data, with sizes around the thresholds of the senders and receivers. */
import type { Mode } from "./deployment.ts";
import { thresholds } from "./samples.ts";
import { ALL_ROWS, testRows } from "./table.ts";

/** Sizes matter to the layouts in which values are stored, and not to the number of members. */
const PAIRS: readonly (readonly [from: Mode, to: Mode])[] = [
  ["standalone", "ring"],
  ["ring", "strict"],
  ["strict", "standalone"],
  ["ring", "ring"],
  ["proxy", "standalone"],
  ["standalone", "proxy"],
  ["standalone", "redis"],
  ["redis", "standalone"],
  ["valkey", "ring"],
];

/** These ways write the same file as SAVE, or send the same streams as a native snapshot. */
const REPEATING = ["redis-cli --rdb", "--entropy-peers"];

const rows = ALL_ROWS.filter(([way, from, to]) => {
  const at = PAIRS.findIndex((pair) => pair[0] === from && pair[1] === to);
  return REPEATING.includes(way) ? at === 0 : at >= 0;
});

/** Defines the tests of the rows with these sources. */
export function testThresholdsFrom(...sources: readonly Mode[]): void {
  const own = rows.filter(([, from]) => sources.includes(from));
  testRows(own, { samples: thresholds, flags: [] });
}
