// Tests every row of the settings table as a flag, variable, key, directive, option and parameter
// of CONFIG SET. A new setting is covered without a change here, unless it needs a special sample.

import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { SILENT } from "../../../src/base/logger.ts";
import { optionOf, variableOf } from "../../../src/base/settings/flag.ts";
import { confKeyOf, formatSetting, type Setting } from "../../../src/base/settings/setting.ts";
import {
  SETTINGS,
  type SettingName,
  settingNames,
} from "../../../src/base/settings/setting-table.ts";
import { FLAGS } from "../../../src/cli/arguments/flags.ts";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { AUTOPILOT_FLAGS } from "../../../src/conf/cluster-settings.ts";
import { DIRECTIVE_NAMES } from "../../../src/conf/redis/names.ts";
import { UNSUPPORTED } from "../../../src/conf/redis/unsupported.ts";
import { createNode } from "../../../src/runtime/node/create-node.ts";
import { joinCluster } from "../../../src/runtime/node/exports.ts";
import { type CreateNodeOptions, readNodeOptions } from "../../../src/runtime/node/node-options.ts";
import { startNode } from "../helpers/harness.ts";
import { orInMemory } from "../helpers/in-memory.ts";

/** Samples for the settings that do not accept every value of their type. */
const SAMPLES: Partial<Record<SettingName, string | number>> = {
  members: "2",
  keyspaceEvents: "xE",
  latencyPercentiles: "75",
  maxMemoryBytes: 100_000_000,
  clientCommandsPerSecond: 1_000_000,
  clientBytesPerSecond: 100_000_000,
  gossipJsonPeers: ",",
  webOrigins: "*",
  redisVersion: "8.4.0",
};

/** The errors for the runtime settings that a standalone node refuses. */
const REFUSALS: Partial<Record<SettingName, RegExp>> = {
  requireHashTags: /standalone nodes .* do not check hash tags/,
};

/** Returns a valid value other than the default. */
function sampleOf(setting: Setting): string | number | boolean {
  if (setting.type === "text") return "sample";
  if (setting.type === "boolean") return !setting.default;
  if (setting.type === "choice") return setting.choices.find((one) => one !== setting.default)!;
  return setting.default + (setting.default < setting.max ? 1 : -1);
}

const ROWS = settingNames.flatMap((name) => {
  const setting: Setting = SETTINGS[name];
  const { flag } = setting;
  const value = SAMPLES[name] ?? sampleOf(setting);
  return flag === undefined ? [] : [{ name, setting, flag, value, text: formatSetting(value) }];
});

const dir = mkdtempSync(join(tmpdir(), "ringlet-settings-"));
afterAll(() => rmSync(dir, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(dir, name), text);
  return join(dir, name);
}

function serve(args: readonly string[], environment = {}) {
  const invocation = readInvocation(["serve", ...args], environment);
  if (invocation.command !== "serve") throw new Error("not serve");
  return invocation.options;
}

async function open(options: CreateNodeOptions = {}) {
  const warnings: string[] = [];
  const log = { ...SILENT, warn: (message: string) => void warnings.push(message) };
  const node = await createNode(orInMemory({ listen: false, log, ...options }));
  onTestFinished(() => node.close());
  /** Resolves to the reply or to the error message. */
  const config = (...words: string[]) =>
    node.execute(["CONFIG", ...words]).catch((error: Error) => error.message);
  return { node, warnings, config, settings: node.served.node.settings };
}

describe("every setting", () => {
  it.each(ROWS)("$flag is read from each source", ({ name, setting, flag, value, text }) => {
    const yaml = write("node.yml", `pool:\n  port: 7000\n  ${confKeyOf(setting)}: "${text}"\n`);
    expect(serve([`--${flag}=${text}`]).settings[name]).toBe(value);
    expect(serve([], { [variableOf(flag)]: text }).settings[name]).toBe(value);
    expect(serve([yaml]).settings[name]).toBe(value);
    expect(readNodeOptions({ [optionOf(flag)]: value }).settings[name]).toBe(value);

    const read = () => serve([write("redis.conf", `${flag} "${text}"\n`)]);
    if (flag in UNSUPPORTED) expect(read).toThrow(`${flag} is not supported: `);
    else if (/^tls-.*file$/.test(flag)) expect(read().warnings[0]!.message).toContain(flag);
    else if (name === "aclFile") expect(read().settings[name]).toBe(join(process.cwd(), text));
    else expect(read().settings[name]).toBe(value);
  });

  it("changes with CONFIG SET, or the error says why it cannot", async () => {
    const { config, settings } = await open();
    for (const { name, setting, flag, value, text } of ROWS) {
      const before = settings.get(name);
      const reply = await config("SET", flag, text);
      const refusal = setting.atRunTime ? REFUSALS[name] : /when the node starts/;
      expect.soft(reply, flag).toMatch(refusal ?? /^OK$/);
      expect.soft(settings.get(name), flag).toBe(refusal ? before : value);
      settings.set(name, before);
    }
  });

  it("is used outside the code that parses it", () => {
    const source = readdirSync("src", { recursive: true, encoding: "utf8" })
      .filter((path) => path.endsWith(".ts") && !/^(base.settings|conf|sim)\W/.test(path))
      .map((path) => readFileSync(join("src", path), "utf8"))
      .join("\n");
    const used = new Set(source.match(/(?<="|settings\.)\w+/g));
    expect([...settingNames, "neverUsed"].filter((name) => !used.has(name))).toEqual(["neverUsed"]);
  });
});

describe("createNode()", () => {
  it("validates every option in the manual", async () => {
    const rows = [
      ...readFileSync("docs/reference/settings.md", "utf8").matchAll(/^\| `.*?` \| `(\w+)`/gm),
    ];
    expect(rows.length).toBeGreaterThan(ROWS.length);
    const required = {
      discover: () => [],
      secret: "a secret of the test",
      bootstrap: false,
    } as const;
    const joinWith = (options: object) => joinCluster(orInMemory({ ...required, ...options }));
    for (const [, name] of rows) {
      const isOfAutopilot = AUTOPILOT_FLAGS.some((flag) => optionOf(flag.name) === name);
      const create = isOfAutopilot ? joinWith : createNode;
      await expect(create({ listen: false, [name!]: Symbol() })).rejects.toMatchObject({
        setting: name,
        message: expect.not.stringContaining("unknown option"),
      });
    }
  });

  it("persists data with the options of redis-server", async () => {
    const first = await open({ dir, appendonly: true, appendfsync: "always", loglevel: "warning" });
    expect(first.settings.get("fsync")).toBe("always");
    expect(first.node.served.node.log.level).toBe("warn");
    expect(first.warnings).toEqual([]);
    await first.node.set("key", "value");
    await first.node.close();
    expect(await (await open({ dir, save: "", appendonly: false })).node.del("key")).toBe(0);
    expect(await (await open({ dir })).node.del("key")).toBe(1);
  });

  it.each<[CreateNodeOptions, RegExp]>([
    [{ save: "often" }, /^save: cannot be .*pairs of seconds/],
    [{ dbfilename: "a/b" }, /^dbfilename: cannot be/],
    [{ dir: join(dir, "missing") }, /^dir: cannot be used/],
    [{ appendfsync: "no", fsync: "always" }, /^appendfsync: duplicates fsync/],
  ])("rejects invalid options of redis-server (%#)", async (options, message) => {
    await expect(open(options)).rejects.toThrow(message);
  });
});

describe("a setting without effect", () => {
  it.each<[CreateNodeOptions, RegExp]>([
    [{ fsync: "everysec" }, /^fsync has no effect: .*Set data /],
    [{ leaveOnStop: true }, /^leaveOnStop has no effect: this is a standalone node/],
    [{ memberFanout: "bounded" }, /^memberFanout has no effect: this is a standalone node/],
    [{ statsToken: "secret" }, /^statsToken has no effect: .*Set statsListen/],
  ])("causes a warning: %j", async (options, message) => {
    expect((await open(options)).warnings).toEqual([expect.stringMatching(message)]);
  });

  it.each(["fsync", "appendfsync"])("%s stops a node that has not chosen memory", async (name) => {
    await expect(createNode({ listen: false, [name]: "always" })).rejects.toThrow(
      `${name}: the node has no data directory to sync`,
    );
    await (await createNode({ listen: false, [name]: "no" })).close();
    await open({ [name]: "always", data: false });
  });

  it("causes a process warning without a logger", async () => {
    const emit = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
    onTestFinished(() => emit.mockRestore());
    await open({ fsync: "always", log: undefined });
    expect(emit.mock.calls).toMatchObject([[expect.any(String), { code: "SETTING_NO_EFFECT" }]]);
  });

  it("causes one warning after CONFIG SET", async () => {
    const { config, warnings } = await open();
    expect(warnings).toEqual([]);
    expect(await config("SET", "appendfsync", "always")).toBe("OK");
    expect(await config("SET", "appendfsync", "everysec")).toBe("OK");
    expect(warnings).toEqual([expect.stringContaining("fsync has no effect")]);
  });

  it("is named by its flag in ringlet serve", async () => {
    const node = await startNode({ flags: ["--fsync", "always"] });
    expect((await node.stop()).stderr).toMatch(/--fsync has no effect: .*Set --data /);
  });
});

describe("CONFIG SET", () => {
  it("knows every directive of redis.conf and every flag", async () => {
    const { config } = await open();
    const flags = FLAGS.map(({ name }) => name).filter((name) => !/^conf-|-conf$/.test(name));
    for (const name of [...DIRECTIVE_NAMES, ...flags, "search-workers"]) {
      // Names are looked up in order, and before anything changes.
      expect.soft(await config("SET", name, "", "nothing", "")).toMatch(/Unknown .* 'nothing'/);
    }
    expect(await config("SET", "BIND", "::1")).toMatch(/when the node starts/);
    expect(await config("SET", "rdbchecksum", "no")).toMatch(/has no effect in Ringlet/);
    expect(await config("SET", "min-slaves-to-write", "1")).toMatch(/Use --peers/);
    expect(await config("SET", "min-slaves-to-write", "0")).toBe("OK");
  });

  it("changes the log level, unless another parameter is invalid", async () => {
    const { config, warnings } = await open({ logLevel: "error" });
    expect(await config("SET", "loglevel", "loud")).toMatch(/must be one of/);
    expect(await config("SET", "loglevel", "debug", "cache", "yes")).toMatch(/failed/);
    await config("SET", "list-compress-depth", "1");
    expect(warnings).toEqual([]);
    expect(await config("SET", "loglevel", "WARNING")).toBe("OK");
    await config("SET", "list-compress-depth", "1");
    expect(warnings).toHaveLength(1);
    expect(await (await open()).config("SET", "loglevel", "warning")).toMatch(/pass logLevel/);
  });

  it.each([
    ["level.conf", 'save ""\nloglevel debug\n', "warning"],
    ["level.yml", "pool:\n  port: 7000\n  log_level: debug\n", "warn"],
  ])("keeps the log level in %s after CONFIG REWRITE", async (name, text, level) => {
    const confFile = write(name, `${text}${name.endsWith("conf") ? `dir "${dir}"\n` : ""}`);
    const { config } = await open({ confFile });
    await config("SET", "loglevel", "warning");
    expect(await config("REWRITE")).toBe("OK");
    expect(readFileSync(confFile, "utf8")).toContain(text.replace("debug", level));
  });
});

it("the key redis of early Dynomite releases selects the backend", () => {
  const read = (keys: string) =>
    serve([write("old.yml", `pool:\n  port: 7000\n  servers:\n  - 127.0.0.1:7001:1\n  ${keys}\n`)]);
  expect(read("redis: true").backend?.kind).toBe("redis");
  expect(read("redis: false").backend?.kind).toBe("memcached");
  expect(read("redis: true\n  data_store: 1").warnings).toMatchObject([
    { message: "redis has no effect: data_store selects memcached" },
  ]);
});
