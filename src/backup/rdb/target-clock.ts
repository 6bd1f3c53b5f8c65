// Reads the clock of an import's target, and compares it with this machine's. A file has no clock.

import { stringOf } from "../../codec/resp-value.ts";
import { type Clocks, clockDifference } from "../../digest/difference-rules.ts";
import { itemsOf } from "../../native-snapshot/commands/reply-values.ts";
import type { NodeConnection } from "./node-connection.ts";

export interface ImportClocks extends Clocks {
  /** A part of the summary, which is empty if the clocks agree. */
  readonly note: string;
}

export const readClocks = (node: NodeConnection): Promise<ImportClocks> =>
  clocksFrom(async () => itemsOf(await node.probe("TIME")).map(stringOf));

/** `askTime` resolves to the items of the reply to TIME, or to none if the target refuses it. */
export async function clocksFrom(
  askTime: () => Promise<readonly unknown[]>,
): Promise<ImportClocks> {
  const askedAt = Date.now();
  const [seconds, microseconds] = (await askTime()).map(Number);
  const original = Date.now();
  const copy = seconds === undefined ? original : seconds * 1000 + Math.floor(microseconds! / 1000);
  const names = ["this machine", "the target"] as const;
  const difference = clockDifference({ original, copy }, names, original - askedAt);
  return { original, copy, note: difference === undefined ? "" : `; ${difference}` };
}
