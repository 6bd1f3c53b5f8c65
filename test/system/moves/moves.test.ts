/** A sample of the table of moves. The breadth tests of this folder run all of it. */
import { type Row, SMALL_DATA, testRows } from "./table.ts";

const SAMPLE: readonly Row[] = [
  ["RDB export", "strict", "standalone"],
  ["native snapshot", "ring", "standalone"],
  ["native snapshot", "ring", "ring"],
  ["SAVE", "standalone", "redis"],
  ["native snapshot", "standalone", "proxy"],
  ["command snapshot", "proxy", "standalone"],
  ["append-only file", "redis", "standalone"],
];

testRows(SAMPLE, SMALL_DATA);
