// The negative controls: bugs that are planted in a copy of the build, with the fault that exposes
// them and the rules that must then fail. Bugs share a round if they break different rules.
import type { Rule } from "./checker/violation.ts";
import type { PlannedFault } from "./plan.ts";

export interface PlantedBug {
  readonly description: string;
  readonly rules: readonly Rule[];
  /** Must match in exactly one file of the build. */
  readonly find: RegExp;
  /** As for String.replace(). */
  readonly replacement: string;
}

export interface Control {
  /** A fault in a strict cluster. */
  readonly fault: Pick<PlannedFault, "kind" | "role" | "peers" | "durationMs">;
  readonly bugs: readonly PlantedBug[];
}

/** Matches up to the start of a method's body. */
const method = (className: string, name: string) =>
  new RegExp(`\\b${className} = class [^]*?\\n\\t${name}\\(.*\\) \\{`);

export const CONTROLS: Readonly<Record<string, Control>> = {
  data: {
    fault: { kind: "vanished-clients", role: 1, peers: [], durationMs: 4000 },
    bugs: [
      {
        description: "a bit of a long reply flips",
        rules: ["wrong bytes"],
        find: method("WatchedStream", "write"),
        replacement: `$& if (bytes.length > 60_000 && Math.random() < 0.05) {
          bytes = Buffer.from(bytes);
          bytes[50_000] ^= 1;
        }`,
      },
      {
        description: "some writes go to another key",
        rules: ["undone write", "lost job"],
        find: method("WatchedStream", "received"),
        replacement: `$& const request = Buffer.from(bytes.subarray(0, 60)).toString("latin1");
          if (/(SET|LPUSH)\\r.*:user/s.test(request) && Math.random() < 0.3) {
            bytes[request.indexOf(":user")] = 0;
          }`,
      },
      {
        description: "the messages of other members are delivered twice",
        rules: ["message order"],
        find: /(?<=\(kind, channel, text\) => )this\.deliver\(kind, channel, text\)/,
        replacement: "$& + $&",
      },
      {
        description: "the first connections leak memory",
        rules: ["memory"],
        find: method("WatchedStream", "closed"),
        replacement:
          "$& if ((globalThis.leak ??= []).length < 16) leak.push(Buffer.alloc(5e7, 1));",
      },
    ],
  },
  "cut-off": {
    fault: { kind: "broken-link", role: 1, peers: [0, 2], durationMs: 15_000 },
    bugs: [
      {
        description: "/readyz ignores its reasons",
        rules: ["readiness", "progress"],
        find: /function responseFor\(.*, reason\) \{/,
        replacement: "$& reason = undefined;",
      },
      {
        description: "a member that is cut off keeps its clients",
        rules: ["closed subscribers"],
        find: /\n\t#mustLeave\(.*\) \{/,
        replacement: "$& return false;",
      },
      {
        description: "the status stays Healthy for good",
        rules: ["false Healthy"],
        find: /const current = health\(\)\.status;/,
        replacement: `globalThis.wasHealthy ||= health().status === "healthy";
          const current = wasHealthy ? "healthy" : health().status;`,
      },
    ],
  },
  "broken-link": {
    fault: { kind: "broken-link", role: 1, peers: [2], durationMs: 14_000 },
    bugs: [
      {
        description: "messages are not relayed",
        rules: ["delivered messages"],
        find: /(?<=this\.#acknowledgedAt = now;\s*)this\.via = via;/,
        replacement: "",
      },
      {
        description: "the status never becomes Healthy a second time",
        rules: ["Healthy again"],
        find: /const current = health\(\)\.status;/,
        replacement: `let current = health().status;
          globalThis.wasHealthy ||= current === "healthy";
          globalThis.isStuck ||= wasHealthy && current === "degraded";
          if (isStuck) current = "degraded";`,
      },
    ],
  },
  hang: {
    fault: { kind: "freeze", role: 1, peers: [], durationMs: 2000 },
    bugs: [
      {
        description: "a member hangs when it thaws",
        rules: ["answers", "recovery"],
        find: /^#!.*\n/,
        replacement: `$& process.on("SIGCONT", () => {
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
        });`,
      },
    ],
  },
  "slow-command": {
    fault: { kind: "slow-command", role: 0, peers: [], durationMs: 0 },
    bugs: [
      {
        description: "health checks wait for a long command",
        rules: ["repeated write"],
        find: /function enableProbeThread\(.*\) \{/,
        replacement: "$& return;",
      },
    ],
  },
};
