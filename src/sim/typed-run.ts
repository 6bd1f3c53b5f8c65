/** The last part of a run of the workload on all types: reads the final data and checks it. */
import type { Transport } from "../transport/transport.ts";
import { askNode } from "./audit.ts";
import type { Problem } from "./checkers/problem.ts";
import { type Contents, checkContents } from "./checkers/types/contents.ts";
import { answersOf } from "./checkers/types/filters.ts";
import type { Drained } from "./checkers/types/sequences.ts";
import type { Step } from "./checkers/types/steps.ts";
import { checkTypes } from "./checkers/types/types.ts";
import type { ClientTarget } from "./client/client.ts";
import type { Reply } from "./client/replies.ts";
import type { SimCluster } from "./cluster.ts";
import type { Fault } from "./faults/fault.ts";
import type { Operation } from "./history.ts";
import { conflictOf, FILTER_SITUATIONS, INDIRECT_SITUATIONS } from "./situations.ts";
import type { Sometimes } from "./sometimes.ts";
import { type Ask, drainGroup, readContents } from "./typed-audit.ts";
import { FILTER_VARIANTS } from "./workload/filter-commands.ts";
import { keysOf, parseKey } from "./workload/typed-keys.ts";

const AUDIT_MS = 10_000;

/** Reads every key from every member, and returns the problems that the checkers find. */
export async function auditTypes(
  cluster: SimCluster,
  transport: Transport,
  steps: readonly Step[],
  skewMs: number,
): Promise<Problem[]> {
  const { world, nodes, lastLossMs } = cluster;
  const keys = [...new Set(steps.flatMap(({ command }) => keysOf(command)))];
  const members = new Map<string, Contents>();
  const drained = new Map<string, Drained>();
  const read = async () => {
    const asks = nodes.map(({ target }) => pipelined(transport, target));
    const all = await Promise.all(asks.map((ask) => readContents(ask, keys)));
    for (const [i, { host }] of nodes.entries()) members.set(host, all[i]!);
    for (const key of keys) {
      if (parseKey(key).role === "groups") drained.set(key, await drainGroup(asks[0]!, key));
    }
    return "done";
  };
  let outcome: unknown;
  void read()
    .catch((error: unknown) => error)
    .then((result) => {
      outcome = result;
    });
  await world.until(() => outcome !== undefined, AUDIT_MS);
  if (outcome !== "done") {
    const text = `the final read failed: ${outcome ?? "no reply"}`;
    return [{ checker: "contents", text, operations: [] }];
  }
  const differences = checkContents(members);
  const distinct = [...members.values()].slice(0, differences.length === 0 ? 1 : undefined);
  const problems = distinct.flatMap((contents) =>
    checkTypes(steps, { skewMs, lastLossMs, contents, drained }),
  );
  return [...new Map(problems.map((problem) => [problem.text, problem])).values(), ...differences];
}

/** Returns an Ask that sends the commands of concurrent calls in one pipeline. */
function pipelined(transport: Transport, target: ClientTarget): Ask {
  let batch: { commands: (readonly string[])[]; replies: Promise<Reply[]> } | undefined;
  const send = () => {
    const { commands } = batch!;
    batch = undefined;
    return askNode(transport, target, commands, commands.length);
  };
  return async (commands) => {
    if (commands.length === 0) return [];
    batch ??= { commands: [], replies: Promise.resolve().then(send) };
    const end = batch.commands.push(...commands);
    return (await batch.replies).slice(end - commands.length, end);
  };
}

/** Counts the keys on which commands succeeded on both sides of a partition. */
export function countConflicts(
  steps: readonly Step[],
  faults: readonly Fault[],
  beginMs: number,
  sometimes: Sometimes,
): void {
  for (const fault of faults) {
    if (fault.kind !== "partition") continue;
    const fromMs = beginMs + fault.atMs;
    const users = new Map<string, Set<string>>();
    for (const { command, node, outcome, invokedMs, endedMs } of steps) {
      if (outcome !== "ok" || invokedMs < fromMs || endedMs! > fromMs + fault.forMs) continue;
      for (const key of keysOf(command)) users.set(key, (users.get(key) ?? new Set()).add(node));
    }
    for (const [key, nodes] of users) {
      if (fault.blocked.some(([from, to]) => nodes.has(from) && nodes.has(to)))
        sometimes.hit(conflictOf(parseKey(key).role));
      const { role, variant } = parseKey(key);
      if (role !== "filters") continue;
      const added = addedOnBothSides(key, steps, fault, fromMs);
      if (added > 0) sometimes.hit(FILTER_SITUATIONS.created);
      if (added > FILTER_VARIANTS[variant]!.capacity) sometimes.hit(FILTER_SITUATIONS.grown);
    }
  }
}

/** Returns how many items two separated members have each added to a filter that was missing before. */
function addedOnBothSides(
  key: string,
  steps: readonly Step[],
  { blocked, forMs }: Extract<Fault, { kind: "partition" }>,
  fromMs: number,
): number {
  const own = steps.filter(({ command }) => command[1] === key);
  if (own.some(({ invokedMs }) => invokedMs < fromMs)) return 0;
  const addedAt = (host: string) =>
    own
      .filter(({ node, write }) => node === host && write === "DC_ONE")
      .filter(({ endedMs }) => endedMs! <= fromMs + forMs)
      .flatMap(answersOf)
      .filter(({ isAdd, wasMissing }) => isAdd && wasMissing).length;
  return Math.max(0, ...blocked.map(([from, to]) => Math.min(addedAt(from), addedAt(to))));
}

/** Counts the scripts, blocking commands and transactions after WATCH that met a fault or a rival. */
export function countIndirect(operations: readonly Operation[], sometimes: Sometimes): void {
  for (const { command, outcome, reply } of operations) {
    const [name = ""] = command;
    if (name === "EXEC" && reply === null) sometimes.hit(INDIRECT_SITUATIONS.watch);
    if (outcome !== "unknown") continue;
    if (name === "EVAL") sometimes.hit(INDIRECT_SITUATIONS.script);
    if (/^B[LRZ]/.test(name) || command.includes("BLOCK"))
      sometimes.hit(INDIRECT_SITUATIONS.blocking);
  }
}
