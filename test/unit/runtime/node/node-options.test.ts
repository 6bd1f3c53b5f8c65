// Tests how createNode() reads valid and invalid options.

import { describe, expect, it, vi } from "vitest";
import { optionOf } from "../../../../src/base/settings/flag.ts";
import type { Setting } from "../../../../src/base/settings/setting.ts";
import { SettingError } from "../../../../src/base/settings/setting-error.ts";
import { SETTING_OF } from "../../../../src/base/settings/setting-options.ts";
import { optionFor, SETTINGS, settingNames } from "../../../../src/base/settings/setting-table.ts";
import { FLAGS } from "../../../../src/cli/arguments/flags.ts";
import { REDIS_FLAGS } from "../../../../src/cli/serve/redis-flags.ts";
import { AUTOPILOT_FLAGS } from "../../../../src/conf/cluster-settings.ts";
import {
  type CreateNodeOptions,
  readNodeOptions,
} from "../../../../src/runtime/node/node-options.ts";

/** Returns the error message for invalid options. */
function refusal(options: unknown): string {
  try {
    readNodeOptions(options);
  } catch (error) {
    expect(error).toBeInstanceOf(SettingError);
    expect((error as SettingError).code).toBe("BAD_SETTING");
    return (error as SettingError).message;
  }
  throw new Error(`${JSON.stringify(options)} is taken`);
}

/** A value that a flag could have, as a program gives it. */
function exampleOf(flag: string): unknown {
  const setting = SETTING_OF.get(optionOf(flag));
  if (setting !== undefined) return SETTINGS[setting].default;
  if (/listen$|advertise$|-server$/.test(flag)) return "127.0.0.1:1";
  if (flag.endsWith("port") || flag === "replicas") return 1;
  return { "log-level": "warn", "dyn-seed-provider": "simple_provider" }[flag] ?? "1";
}

describe("a node created by an application", () => {
  it("accepts every command-line flag by its camel-case name, or refers to joinCluster()", () => {
    const ofTheCommand = ["test-conf", ...REDIS_FLAGS.map(({ name }) => name)];
    for (const { name } of FLAGS) {
      if (ofTheCommand.includes(name)) continue;
      const options = { tokens: "0", [optionOf(name)]: exampleOf(name) };
      if (AUTOPILOT_FLAGS.some((flag) => flag.name === name)) {
        expect(refusal(options)).toContain(
          "needs the autopilot: use joinCluster() instead of createNode()",
        );
        continue;
      }
      expect([name, typeof readNodeOptions(options)]).toEqual([name, "object"]);
    }
  });

  it("accepts every setting by the name of its flag", () => {
    for (const name of settingNames) {
      const { flag, default: value }: Setting = SETTINGS[name];
      const option = flag === undefined ? name : optionOf(flag);
      expect(readNodeOptions({ [option]: value }).settings, option).toEqual({ [name]: value });
    }
  });

  it("accepts a setting's key only if the manual shows it, and otherwise suggests the option", () => {
    const others = settingNames.filter((name) => optionFor(name) !== name);
    const accepted = others.filter((name) => SETTING_OF.has(name));
    expect(accepted.toSorted()).toEqual([
      "busyReplyMs",
      "ceilingBytes",
      "changesBufferBytes",
      "entropyStreamBytes",
      "groupElectionMs",
      "maxLinkQueueBytes",
      "maxMemoryBytes",
      "maxMemoryPolicy",
      "password",
      "rewriteMinBytes",
      "scriptMemoryBytes",
    ]);
    for (const name of others) {
      const options = { [name]: SETTINGS[name].default };
      if (accepted.includes(name)) expect(readNodeOptions(options).settings).toEqual(options);
      else expect(refusal(options)).toBe(`${name}: unknown option: use ${optionFor(name)}`);
    }
  });

  it("has option types that match the runtime validation", () => {
    const options: CreateNodeOptions = {
      requirepass: "secret",
      maxmemory: 1024 ** 2,
      maxmemoryPolicy: "allkeys-lru",
      tlsCaCertFile: "ca.pem",
      protectedMode: false,
      timeout: undefined,
      dynListen: ":0",
      listen: "127.0.0.1:0",
      statsListen: { port: 0 },
      clusterName: "c",
      tokens: ["0"],
    };
    expect(readNodeOptions(options).settings.maxMemoryPolicy).toBe("allkeys-lru");
    // @ts-expect-error: unknown option
    const unknown: CreateNodeOptions = { requirePass: "secret" };
    // @ts-expect-error: it is a size
    const mistyped: CreateNodeOptions = { maxmemory: true };
    expect([refusal(unknown), refusal(mistyped)]).toHaveLength(2);
  });

  it.each<[unknown, { host: string; port: number }]>([
    ["127.0.0.1:7000", { host: "127.0.0.1", port: 7000 }],
    [" localhost:7000 ", { host: "localhost", port: 7000 }],
    ["[::1]:7000", { host: "::1", port: 7000 }],
    [":7000", { host: "127.0.0.1", port: 7000 }],
    [{ port: 7000 }, { host: "127.0.0.1", port: 7000 }],
    [
      { host: undefined, port: 7000 },
      { host: "127.0.0.1", port: 7000 },
    ],
    [
      { host: "", port: 0 },
      { host: "127.0.0.1", port: 0 },
    ],
    [
      { host: "[::]", port: 7000 },
      { host: "::", port: 7000 },
    ],
    [
      { host: "0.0.0.0", port: 7000 },
      { host: "0.0.0.0", port: 7000 },
    ],
  ])("parses the address %j as %j for every listener and for its peers", (listen, address) => {
    const doors = ["memcachedListen", "gossipJsonListen", "webListen", "statsListen"];
    expect(readNodeOptions({ listen }).listeners.ports).toMatchObject([
      { hosts: [{ host: address.host }], port: address.port },
    ]);
    for (const door of [...doors, "entropyListen"]) {
      expect(readNodeOptions({ [door]: listen })).toMatchObject({ [door]: address });
    }
    for (const options of [
      { cluster: { tokens: "0", listen, advertise: listen } },
      { tokens: "0", dynListen: listen, dynAdvertise: listen },
    ]) {
      const { cluster } = readNodeOptions(options);
      expect(cluster?.options).toMatchObject({ listen: address, advertise: address });
    }
    expect(readNodeOptions({ backend: { address: listen } }).backend?.address).toEqual(address);
  });

  it("has no listener for an address of off", () => {
    expect(readNodeOptions({ statsListen: "off" }).statsListen).toBeUndefined();
  });

  it("accepts cluster options both by flag name and nested under cluster", () => {
    const seeds = ["127.0.0.1:2:r2:dc:0", "127.0.0.1:3:r3:dc:0,5"];
    const within = { name: "c", datacenter: "dc", rack: "r1", tokens: "0", seeds };
    const { name: clusterName, seeds: _, ...rest } = within;
    const flat = { ...rest, clusterName, dynSeeds: seeds.join(","), clusterSecretFile: "s" };
    const wanted = readNodeOptions({ cluster: { ...within, secretFile: "s" } }).cluster;
    expect(wanted).toMatchObject({
      secretFile: "s",
      options: { ...within, listen: { port: 8101 } },
    });
    expect(readNodeOptions(flat).cluster).toEqual(wanted);
  });

  it("needs only an address to configure a backend", () => {
    expect(readNodeOptions({ backend: { address: "/run/redis.sock" } }).backend).toEqual({
      kind: "redis",
      address: { path: "/run/redis.sock" },
      name: "/run/redis.sock",
      connections: 1,
      retryTimeoutMs: 10_000,
      failureLimit: 3,
      requirepass: undefined,
    });
  });

  it("logs only messages at or above its log level", () => {
    const log = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
    const levelled = readNodeOptions({ log, logLevel: "warn" }).log;
    levelled.info("a");
    levelled.warn("b", { c: 1 });
    levelled.setLevel?.("silent");
    levelled.error("d");
    expect([log.info.mock.calls, log.warn.mock.calls, log.error.mock.calls]).toEqual([
      [],
      [["b", { c: 1 }]],
      [],
    ]);
  });
});

describe("the error for invalid options", () => {
  const key = { bits: 1, secret: "", wrap: () => {}, unwrap: () => {} };
  const ADDRESS = 'expected "host:port", as in "127.0.0.1:8102", or { host, port }';

  it.each<[unknown, string]>([
    [{ requirepas: "x" }, "requirepas: unknown option: use requirepass"],
    [{ requirePass: "x" }, "requirePass: unknown option: use requirepass"],
    [{ Port: 7000 }, "Port: unknown option: use port"],
    [{ pasword: "x" }, "pasword: unknown option: use password"],
    [{ dataDir: "./d" }, "dataDir: unknown option: use data"],
    [{ logfile: "log" }, "logfile: only `ringlet serve` writes a log file"],
    [{ "maxmemory-policy": "x" }, "maxmemory-policy: unknown option: use maxmemoryPolicy"],
    [{ address: "a:1" }, "address: unknown option: use listen"],
    [{ connect: "ws://a:1" }, 'connect: unknown option: use role: "edge" together with connect'],
    [{ banana: undefined }, "banana: unknown option: options are named after the flags"],
    [Object.create({ pasword: "x" }), "pasword: unknown option"],
    [JSON.parse('{"__proto__":1}'), "__proto__: unknown option"],
    [{ listen: { prot: 1 } }, "listen.prot: unknown option: use port"],
    [{ cluster: { tokens: "0", seds: [] } }, "cluster.seds: unknown option: use seeds"],
    [
      { cluster: { tokens: "0", listen: { hots: "a", port: 1 } } },
      "cluster.listen.hots: unknown option: use host",
    ],
    [
      { cluster: { tokens: "0", version1: { mbufByte: 1 } } },
      "cluster.version1.mbufByte: unknown option: use mbufBytes",
    ],
    [
      { cluster: { tokens: "0", security: { key, optoin: "all" } } },
      "cluster.security.optoin: unknown option: use option",
    ],
    [
      { backend: { address: "a:1", conections: 2 } },
      "backend.conections: unknown option: use connections",
    ],
    [
      "127.0.0.1:7000",
      "options: expected an object, as in { listen, memcachedListen }, not a string",
    ],
    [null, "options: expected an object, as in { listen, memcachedListen }, not null"],
    [[], "options: expected an object, as in { listen, memcachedListen }, not an array"],
    [
      new Map([["password", "x"]]),
      "options: expected an object, as in { listen, memcachedListen }, not a Map",
    ],
    [
      Promise.resolve({}),
      "options: expected an object, as in { listen, memcachedListen }, not a Promise",
    ],
    [{ listen: 7000 }, `listen: ${ADDRESS}, not a number`],
    [{ listen: "7000" }, `listen: "7000" is not an address: ${ADDRESS}`],
    [{ listen: ["a:1"] }, `listen: expected an object, as in { host, port }, not an array`],
    [{ listen: { host: "a" } }, "listen.port: a port is required: use 0 for any free port"],
    [
      { listen: { port: "7000" } },
      "listen.port: expected a whole number from 0 to 65535, not a string",
    ],
    [
      { listen: { port: 65536 } },
      "listen.port: expected a whole number from 0 to 65535, not 65536",
    ],
    [{ password: 1234 }, "password: expected a string, not a number"],
    [{ requirepass: null }, "requirepass: expected a string, not null"],
    [{ maxclients: "10" }, "maxclients: expected a whole number from 1 to 1000000, not a string"],
    [{ maxclients: 0 }, "maxclients: expected a whole number from 1 to 1000000, not 0"],
    [{ maxclients: 1.5 }, "maxclients: expected a whole number from 1 to 1000000, not 1.5"],
    [
      { protoMaxBulkLen: "1gb" },
      'protoMaxBulkLen: expected a size from 1048576 to 536870912 bytes, not "1gb"',
    ],
    [
      { maxmemory: "lots" },
      'maxmemory: expected a whole number with an optional unit (b, k, kb, m, mb, g or gb), as in "100mb", not "lots"',
    ],
    [
      { strict: 0 },
      'strict: expected true, false or a list of databases such as "0,1", not a number',
    ],
    [{ protectedMode: "no" }, "protectedMode: expected true or false, not a string"],
    [
      { fsync: "alwys" },
      "fsync: expected one of always, everysec, no; the closest match is always",
    ],
    [{ fsync: true }, "fsync: expected one of always, everysec, no, not a boolean"],
    [
      { logLevel: "wran" },
      "logLevel: expected one of debug, info, warn, error, silent; the closest match is warn",
    ],
    [
      { log: true },
      "log: expected an object with the methods debug, info, warn, error, not a boolean",
    ],
    [{ shutdown: "yes" }, "shutdown: expected a function, not a string"],
    [
      { cluster: { tokens: 0 } },
      "cluster.tokens: expected a string or an array of strings, not a number",
    ],
    [{ cluster: { tokens: [0] } }, "cluster.tokens[0]: expected a string, not a number"],
    [
      { cluster: {} },
      'cluster: a cluster member needs tokens: also set tokens, for example to "0"',
    ],
    [{ rack: "r1" }, 'rack: a cluster member needs tokens: also set tokens, for example to "0"'],
    [
      { backend: {} },
      'backend.address: specify the address of the backend, as in "127.0.0.1:6379"',
    ],
    [{ requirepass: "a", password: "a" }, "password: duplicates requirepass: set only one of them"],
    [
      { rack: "a", cluster: { tokens: "0", rack: "a" } },
      "rack: duplicates cluster.rack: set only one of them",
    ],
  ])("explains the problem in %j", (options, message) => {
    const said = refusal(options);
    expect(said.slice(0, message.length)).toBe(message);
  });

  it("never contains a secret", () => {
    for (const options of [{ requirepas: "sesame" }, { password: ["sesame"] }]) {
      expect(refusal(options)).not.toContain("sesame");
    }
  });
});
