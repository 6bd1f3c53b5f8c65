// Implements `ringlet repair`, which synchronizes a node with the other replicas of its ranges.

import { RingletError } from "../base/errors.ts";
import type { HostPort } from "../base/host-port.ts";
import { loadCodec } from "../runtime/node/codec.ts";
import { askClient } from "./ask-client.ts";
import { CannotAskError } from "./refusals.ts";
import { textTable } from "./text-table.ts";

export interface RepairOptions {
  /** The client address of the node. */
  readonly node: HostPort;
  readonly password: string | undefined;
}

/**
 * Runs the repair. Resolves to the report, and to whether all replicas were compared. Rejects with
 * CannotAskError.
 */
export async function repair({
  node,
  password,
}: RepairOptions): Promise<{ readonly text: string; readonly isWhole: boolean }> {
  const reply = await askClient(node, ["RINGLET", "REPAIR"], { codec: loadCodec(), password });
  if (reply instanceof RingletError) throw new CannotAskError(reply.message, { cause: reply });
  const rows = (reply as unknown[]).map((row) => rowOf(row as unknown[]));
  if (rows.length === 0)
    return {
      text: "nothing to repair: no other member replicates this node's data\n",
      isWhole: true,
    };
  const table = textTable(
    ["MEMBER", "RANGES", "REPAIRED HERE", "REPAIRED THERE", ""],
    rows.map(({ cells, failure }) => [
      ...cells,
      failure === "" ? "equal" : `not compared: ${failure}`,
    ]),
  );
  return { text: table, isWhole: rows.every(({ failure }) => failure === "") };
}

/** Extracts the values from a row of alternating names and values. */
function rowOf(row: readonly unknown[]): { cells: string[]; failure: string } {
  const [member, ranges, here, there, failure] = row.filter((_, at) => at % 2 === 1).map(textOf);
  return { cells: [member!, ranges!, here!, there!], failure: failure! };
}

function textOf(value: unknown): string {
  return value instanceof Uint8Array ? Buffer.from(value).toString() : String(value);
}
