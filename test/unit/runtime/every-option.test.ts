// Checks that each runtime uses, refuses or warns about every option. Node.js, Deno and Bun share
// createNode(), whose options test/system/cli/settings-table.test.ts covers.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import type { Setting } from "../../../src/base/settings/setting.ts";
import {
  optionFor,
  SETTINGS,
  type SettingName,
  settingNames,
} from "../../../src/base/settings/setting-table.ts";
import { Settings } from "../../../src/base/settings/settings.ts";
import { keepSharedSettings } from "../../../src/cluster/membership/persisted.ts";
import { CLUSTER_READERS } from "../../../src/cluster/placement/cluster-readers.ts";
import { CLUSTER_OPTIONS } from "../../../src/conf/cluster-settings.ts";
import { readEdgeOptions } from "../../../src/edge/edge-options.ts";
import { readLocalOptions } from "../../../src/local/local-options.ts";
import { webRuntime } from "../../../src/runtime/web/web-runtime.ts";
import { warnOfIneffectiveSettings } from "../../../src/runtime/workers/ineffective-settings.ts";
import type { MemberStart } from "../../../src/runtime/workers/member-parts.ts";
import { readObjectOptions } from "../../../src/runtime/workers/object-options.ts";
import { ringOptions } from "../../../src/runtime/workers/ring-options.ts";
import { MemoryPersistence } from "../../../src/store/memory-persistence.ts";

/** Returns an option with a valid value other than the default. */
function sampleOf(name: SettingName): object {
  const setting: Setting = SETTINGS[name];
  const option = (value: unknown) => ({ [optionFor(name)]: value });
  // In an object, the option ticketKeys holds the keys themselves.
  if (name === "ticketKeysFile") return { ticketKeysFile: "keys.json" };
  if (name === "peerTransport") return option("tcp");
  if (setting.type === "text") return option("KEA");
  if (setting.type === "boolean") return option(!setting.default);
  if (setting.type === "choice")
    return option(setting.choices.findLast((one) => one !== setting.default));
  return option(setting.default + (setting.default < setting.max ? 1 : -1));
}

/** Returns the options that `read` does not refuse. */
const acceptedBy = (read: (options: object) => unknown) =>
  settingNames.filter((name) => {
    try {
      read(sampleOf(name));
      return true;
    } catch (error) {
      expect(error).toMatchObject({ code: expect.stringMatching(/BAD_SETTING|EDGE_CANNOT/) });
      return false;
    }
  });

/** Returns the quoted words in the code that some modules import, except for tables of settings. */
function wordsIn(...entries: string[]): Set<string> {
  const paths = new Set(entries.map((entry) => join("src", entry)));
  const words = new Set<string>();
  for (const path of paths) {
    const source = readFileSync(path, "utf8");
    for (const [, to] of source.matchAll(/^(?:import|export) (?!type)[^;]*?"(\..*\.ts)";/gm)) {
      paths.add(join(path, "..", to!));
    }
    if (/base.settings.(?!answer-as)|(ineffective|shared)-settings/.test(path)) continue;
    for (const [word] of source.matchAll(/(?<=")\w+(?=")/g)) words.add(word);
  }
  return words;
}

function warningsFor(options: object, ring?: object, groups?: object): string[] {
  const warnings: string[] = [];
  const log = { ...SILENT, warn: (message: string) => void warnings.push(message) };
  const { settings } = readObjectOptions(options);
  warnOfIneffectiveSettings(settings, { settings: new Settings(settings), log, ring, groups });
  return warnings;
}

describe("a Durable Object", () => {
  it.each([
    ["standalone-object.ts", undefined],
    ["member.ts", {}],
  ])("reads, refuses or warns about every setting (%s)", (entry, part) => {
    const used = wordsIn(`runtime/workers/${entry}`, "runtime/workers/search.ts");
    const unused = acceptedBy(readObjectOptions).filter((name) => !used.has(name));
    expect(unused).toContain("tcpKeepalive");
    const silent = unused.filter((name) => warningsFor(sampleOf(name), part, part).length === 0);
    expect(silent).toEqual([]);
  });

  it("does not warn about settings that apply", () => {
    const options = { fsync: "always", peerTransport: "websocket", maxclients: 5 };
    expect(warningsFor({ ...options, hintWindowMs: 5000, groupVoters: 1 }, {}, {})).toEqual([]);
  });

  const listen = { host: "edge.invalid", port: 443 };
  const ways = { tokens: "0", join: ["db.invalid"], peers: ["edge.invalid:443"] };
  it.each([
    ["tokens", ["replicas", "version1"]],
    ["join", ["tokens", "seeds", "replicas", "distribution", "slices", "version1"]],
    ["peers", ["rack", "tokens", "seeds", "join", "distribution", "slices", "version1"]],
  ] as const)("with %s passes on every cluster option, or warns", async (way, expected) => {
    const start: Partial<MemberStart> = {
      persistence: new MemoryPersistence(),
      runtime: webRuntime,
    };
    await keepSharedSettings(start.persistence!, {});
    const samples: Record<string, unknown> = { ...ways, listen, advertise: listen, replicas: 1 };
    const ignored: string[] = [];
    for (const name of Object.keys(CLUSTER_READERS)) {
      const value = samples[name] ?? "sample";
      const given = { listen, tokens: [], [way]: ways[way], [name]: value };
      const { options } = await ringOptions(given, start as MemberStart, (message) => {
        if (message.startsWith(`cluster.${name} has no effect`)) ignored.push(name);
      });
      if (!ignored.includes(name)) expect(options).toHaveProperty(name, value);
    }
    expect(ignored).toEqual(expected);
  });
});

it.each([
  ["a local database", readLocalOptions, ["keyspaceEvents", "maxMemoryBytes", "maxMemoryPolicy"]],
  [
    "an edge node",
    (options: object) =>
      readEdgeOptions({ role: "edge", connect: "ws://db.invalid", ...options }, {}),
    [],
  ],
])("%s refuses the options that it does not use", (_, read, used) => {
  expect(acceptedBy(read)).toEqual(used);
  for (const name of ["cluster", ...Object.keys(CLUSTER_OPTIONS)]) {
    if (name !== "name") expect(() => read({ [name]: "sample" })).toThrow(name);
  }
});
