/**
 * Checks that a read never returns a value that the same connection wrote later in its pipeline.
 */
import type { Operation } from "../history.ts";
import { registerEvents } from "../workload/register-events.ts";
import type { Problem } from "./problem.ts";

const CHECKER = "pipelines";

export function checkPipelines(operations: readonly Operation[]): Problem[] {
  const problems: Problem[] = [];
  for (const events of registerEvents(operations).values()) {
    const writers = new Map<string, Operation>();
    for (const { kind, value, operation } of events) {
      if (kind === "write" && value !== null) writers.set(value, operation);
    }
    for (const { kind, value, operation } of events) {
      const writer = kind === "read" && typeof value === "string" ? writers.get(value) : undefined;
      const isLater = writer !== undefined && writer.id > operation.id;
      const { client, connection, command, node } = operation;
      if (!isLater || writer.client !== client || writer.connection !== connection) continue;
      problems.push({
        checker: CHECKER,
        text: `${command.join(" ")} by ${client} at ${node} returned ${JSON.stringify(value)}, which the same connection wrote after it`,
        operations: [operation.id, writer.id],
      });
    }
  }
  return problems;
}
