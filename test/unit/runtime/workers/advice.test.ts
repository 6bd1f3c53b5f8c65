// Checks that the messages in the code of a Worker take the names of settings from Runtime.advice.
// test/long/object-member.test.ts checks real replies.
import { readFileSync } from "node:fs";
import { posix } from "node:path";
import { parseSync } from "rolldown/utils";
import { expect, it } from "vitest";
import { CLUSTER_READERS } from "../../../../src/cluster/placement/cluster-readers.ts";
import { OBJECT_ADVICE } from "../../../../src/runtime/workers/advice.ts";
import { OBJECT_READERS } from "../../../../src/runtime/workers/object-options.ts";
import { isSyntax, type Syntax } from "../../../architecture/source.ts";

/** Files and folders whose flags a Worker never shows as its own settings. */
const EXEMPT = [
  // Help texts, and checks that only the command line and createNode() run
  "base/settings/",
  // Flags of `ringlet recover`
  "cluster/membership/recovery/",
];

/** The flags that a file may name without asking the runtime. */
const ALLOWED: Readonly<Record<string, string>> = {
  // A Worker cannot reach these messages, or they have their own wording for objects.
  "node-lifecycle/start/meet-peers.ts": "--join --peers",
  // An object is always in a ring, so it is never asked for the mode.
  "node-lifecycle/start/new-cluster.ts":
    "--counters --members --read-consistency --strict --write-consistency",
  "cluster/membership/founding.ts":
    "--cluster-name --datacenter --hash --hash-tag --members --peers --replicas",
  "cluster/placement/peer-list.ts":
    "--distribution --dyn-seeds --join --members --peers --rack --slices --tokens",
  "health/clauses.ts": "--maxmemory",
  "ring/old-directories/decision.ts": "--accept-data-loss",
  "server/certificate-status.ts": "--",
  "server/commands/ringlet/group.ts": "--data",
  "server/commands/shutdown.ts": "--data",
  "transport/closing.ts": "--web-message-bytes",
  // Only a server has these features.
  "group/groups.ts": "--group-ticket --group-ticket-keys",
  "group/status/unavailable-reason.ts": "--accept-data-loss --fsync",
  "link/opening.ts": "--peer-tls-cert-file",
  "ring/ring-assembly.ts": "--strict",
  "server/clustering/clustering.ts": "--cluster-redirects",
  "store/container-limit.ts": "--maxmemory",
  // These messages are about other nodes or a whole cluster, which may have servers.
  "group/membership/operator.ts": "--group-readers",
  "node-lifecycle/start/meet-cluster.ts": "--dyn-listen --hash",
  "ring/growth/growth-report.ts": "--maxmemory --memory-ceiling",
  "cluster/membership/agreed-members.ts": "--join",
  "cluster/membership/hash-switch.ts": "--hash --hash-tag",
  "cluster/membership/joiner.ts": "--dyn-listen",
  "cluster/membership/member-requests.ts": "--hash --join",
  "cluster/membership/waits.ts": "--join",
  "cluster/peers/peer-admission.ts": "-- --strict --strict-shards",
  "runtime/web/client.ts": "--web-listen",
  "runtime/web/node-url.ts": "--web-listen",
};

/** Flags that only commands such as `ringlet leave` and other programs have. */
const OF_COMMANDS = /^--(node|group|lost|lose-\w+|rdb|max-old-space-size)$/;
const FLAG = /(?<![\w-])--(?:[a-z][a-z-]*|(?=\$\{))/g;

/** Returns the text of every module that the entry points for Workers load, by path in src/. */
function workerSources(): Map<string, string> {
  const paths = new Set(
    ["exports", "member-exports", "search"].map((name) => `runtime/workers/${name}.ts`),
  );
  const sources = new Map<string, string>();
  for (const path of paths) {
    const text = readFileSync(new URL(`../../../../src/${path}`, import.meta.url), "utf8");
    sources.set(path, text);
    for (const [, target] of text.matchAll(/^(?:im|ex)port (?!type )[^;]*?"(\.[^"]+\.ts)"/gm)) {
      paths.add(posix.join(posix.dirname(path), target!));
    }
  }
  return sources;
}

/** Returns the flags in strings, except in documentation and where advice can replace them. */
function fixedFlags(node: Syntax, text: string): string[] {
  const code = (part: unknown) => (isSyntax(part) ? text.slice(part.start, part.end) : "");
  if (node.type === "Literal" || node.type === "TemplateElement")
    return code(node).match(FLAG) ?? [];
  if (code(node.callee) === "flagName" || /^(summary|complexity|help)$/.test(code(node.key)))
    return [];
  const isChoice = node.operator === "??" || node.type === "ConditionalExpression";
  if (isChoice && /\badvice\b/.test(code(node.left ?? node.test))) return [];
  return Object.values(node)
    .flat()
    .filter(isSyntax)
    .flatMap((child) => fixedFlags(child, text));
}

const sources = workerSources();

it("messages name flags only through flagName(), or as the default of a piece of advice", () => {
  const found: Record<string, string> = {};
  for (const [path, text] of sources) {
    if (!text.match(FLAG) || EXEMPT.some((start) => path.startsWith(start))) continue;
    const program = parseSync(path, text).program as unknown as Syntax;
    const flags = fixedFlags(program, text).filter((flag) => !OF_COMMANDS.test(flag));
    if (flags.length > 0) found[path] = [...new Set(flags)].sort().join(" ");
  }
  expect(found, "see src/base/advice.ts").toEqual(ALLOWED);
});

it("every flag that is passed to flagName() has an option in a Durable Object", () => {
  const calls = [...sources.values()].join().matchAll(/flagName\([^,]+, "(--[a-z-]+)"\)/g);
  const named = [...calls].map(([, flag]) => OBJECT_ADVICE.optionFor!(flag!));
  const options = [
    ...Object.keys(OBJECT_READERS),
    ...Object.keys(CLUSTER_READERS).map((name) => `cluster.${name}`),
  ];
  expect(named).toContain("cluster.peers");
  expect(named.filter((name) => !options.includes(name))).toEqual([]);
});
