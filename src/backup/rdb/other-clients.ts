// Finds out if other clients may have changed keys since an import began, through any member.

import { stringOf } from "../../codec/resp-value.ts";
import type { ActivityReport } from "../../server/commands/ringlet/activity.ts";
import type { NodeConnection } from "./node-connection.ts";

/** With "blocked", the only other writers were in a blocking command when the import began. */
export type OtherClients = "none" | "blocked" | "writing";

interface Activity {
  /** The count without the import's own commands. NaN if the node does not report it. */
  readonly others: number;
  readonly blocked: number;
  /** The members whose counts are included. */
  readonly members: string;
}

/** Must be called before the first write. The returned function needs an idle connection. */
export async function watchOtherClients(
  node: NodeConnection,
): Promise<() => Promise<OtherClients>> {
  const start = await activityOf(node);
  return async () => {
    const { others, members } = await activityOf(node);
    // A smaller count hides writes too: it follows a restart or a reset of the statistics.
    if (others !== start.others || members !== start.members) return "writing";
    return start.blocked > 0 ? "blocked" : "none";
  };
}

async function activityOf(node: NodeConnection): Promise<Activity> {
  const reply = await node.probe("RINGLET", "ACTIVITY");
  if (reply.type !== "bulk") return activityInInfo(node);
  const report = JSON.parse(stringOf(reply)) as ActivityReport;
  const total = (name: "writes" | "blocked") =>
    Object.values(report).reduce((sum, writers) => sum + (writers?.[name] ?? Number.NaN), 0);
  const members = Object.keys(report).join();
  return { others: total("writes") - node.writes, blocked: total("blocked"), members };
}

/** Serves local databases and restricted users. Every command of another client counts as a write. */
async function activityInInfo(node: NodeConnection): Promise<Activity> {
  const info = await node.info("everything");
  const commands = Number(info.get("total_commands_processed"));
  const others = info.get("ring_enabled") === "1" ? Number.NaN : commands - node.sent;
  return { others, blocked: Number(info.get("blocked_clients")), members: "" };
}
