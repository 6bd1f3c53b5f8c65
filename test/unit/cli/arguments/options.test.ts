// Tests the parsing of command-line options.

import { resolve } from "node:path";
import { describe, expect, it } from "vitest";
import { usageOf, variableOf } from "../../../../src/base/settings/flag.ts";
import type { Setting } from "../../../../src/base/settings/setting.ts";
import { SETTINGS, settingNames } from "../../../../src/base/settings/setting-table.ts";
import { COMMAND_NAMES, COMMANDS } from "../../../../src/cli/arguments/commands.ts";
import { unknownVariables } from "../../../../src/cli/arguments/environment.ts";
import { FLAGS } from "../../../../src/cli/arguments/flags.ts";
import { commandHelp, helpText } from "../../../../src/cli/arguments/help.ts";
import { readInvocation } from "../../../../src/cli/arguments/options.ts";
import type { ServeOptions } from "../../../../src/cli/serve/serve-options.ts";

/** Reads the options of a server that is in memory, so that it has only the given settings. */
function serve(args: string[], environment: Record<string, string> = {}): ServeOptions {
  const invocation = readInvocation(["serve", ...args, "--save", ""], environment);
  if (invocation.command !== "serve") throw new Error(`read as ${invocation.command}`);
  return invocation.options;
}

describe("ringlet serve", () => {
  it("listens on loopback, serves no HTTP, stores its data and logs at info when nothing is given", () => {
    expect((readInvocation(["serve"], {}) as { options: ServeOptions }).options).toEqual({
      listeners: {},
      warnings: [],
      stats: undefined,
      logLevel: "info",
      cluster: undefined,
      settings: { dataFolder: resolve("ringlet") },
      memoryFlags: '--save ""',
    });
  });

  it("accepts a flag's value after a space or an equals sign", () => {
    const args = ["--listen", "0.0.0.0:7000", "--stats-listen=[::1]:9100", "--log-level", "debug"];
    expect(serve([...args, "--maxmemory", "100mb", "--requirepass=--x", "--timeout", "5"])).toEqual(
      {
        listeners: { listen: { host: "0.0.0.0", port: 7000 } },
        stats: { host: "::1", port: 9100 },
        logLevel: "debug",
        warnings: [],
        cluster: undefined,
        settings: { maxMemoryBytes: 104_857_600, password: "--x", idleTimeoutSeconds: 5 },
      },
    );
  });

  it("uses loopback for an address without a host", () => {
    expect(serve(["--listen", ":7000"]).listeners.listen).toEqual({
      host: "127.0.0.1",
      port: 7000,
    });
  });

  it("reads environment variables, and lets a flag override its variable", () => {
    const environment = {
      RINGLET_LISTEN: "127.0.0.1:1",
      RINGLET_STATS_LISTEN: "127.0.0.1:2",
      RINGLET_MAXMEMORY_POLICY: "allkeys-lru",
      RINGLET_REQUIREPASS: "",
      PATH: "/bin",
    };
    expect(serve(["--listen", "127.0.0.1:3"], environment)).toMatchObject({
      listeners: { listen: { port: 3 } },
      stats: { port: 2 },
      settings: { maxMemoryPolicy: "allkeys-lru" },
    });
    expect(serve([], environment).settings).not.toHaveProperty("password");
  });

  it("disables HTTP with --stats-listen off even if the variable enables it", () => {
    const environment = { RINGLET_STATS_LISTEN: "127.0.0.1:2" };
    expect(serve(["--stats-listen", "off"], environment).stats).toBeUndefined();
  });

  it("uses the last value of a repeated flag", () => {
    expect(serve(["--maxclients", "5", "--maxclients", "6"]).settings).toEqual({ maxClients: 6 });
  });

  it("accepts every setting that has a flag both as a flag and as a variable", () => {
    for (const name of settingNames) {
      const setting: Setting = SETTINGS[name];
      if (setting.flag === undefined) continue;
      const integer = setting.type === "integer" ? String(Math.min(100, setting.max)) : "";
      const bytes =
        setting.type === "bytes"
          ? String(Math.min(Math.max(2 * 1024 ** 2, setting.min), setting.max))
          : "";
      const word = "form" in setting ? setting.default : "x";
      const text = { bytes, integer, boolean: "no", text: word, choice: "" }[setting.type];
      const value = setting.type === "choice" ? setting.choices.at(-1)! : text;
      const byFlag = serve([`--${setting.flag}`, value]);
      const byVariable = serve([], { [variableOf(setting.flag)]: value });
      expect(Object.keys(byFlag.settings)).toEqual([name]);
      expect(byVariable).toEqual(byFlag);
    }
  });
});

describe("an invalid command line gets a one-line error with a hint:", () => {
  it.each<[string[], string]>([
    [
      [],
      "give a command: `ringlet serve` runs a node, `ringlet dev` runs three, and `ringlet --help` lists all",
    ],
    [
      ["start"],
      "there is no command start. Did you mean serve? There are serve, dev, cli, ring, status, group, member, recover, repair, make-strict, shard, snapshot, migrate, compare, bucket (see ringlet --help)",
    ],
    [["statsu"], "there is no command statsu. Did you mean status? There are"],
    [["banana"], "there is no command banana. There are"],
    [
      ["group"],
      "ringlet group needs one of status, add, remove, lead, recover (see ringlet group --help)",
    ],
    [
      ["group", "ad"],
      "there is no ringlet group ad. Did you mean ringlet group add? There are status",
    ],
    [
      ["snapshot", "exprot"],
      "there is no ringlet snapshot exprot. Did you mean ringlet snapshot export?",
    ],
    [["serve", "now"], "now is not expected here: values follow their flags"],
    [
      ["serve", "--host", "1"],
      "there is no flag --host. Did you mean --listen? ringlet serve --help all lists all flags",
    ],
    [["serve", "--maxmem", "1gb"], "there is no flag --maxmem. Did you mean --maxmemory?"],
    [
      ["serve", "--maxmemoryPolicy=x"],
      "there is no flag --maxmemoryPolicy. Did you mean --maxmemory-policy?",
    ],
    [["serve", "--password", "x"], "there is no flag --password. Did you mean --requirepass?"],
    [["redis.conf"], "there is no command redis.conf. Did you mean ringlet serve redis.conf?"],
    [["serve", "-p"], "there is no flag -p. ringlet serve --help all lists all flags"],
    [["stauts", "--stats", "a:1"], "there is no command stauts. Did you mean status?"],
    [
      ["serve", "--fsync", "allways"],
      "give one of always, everysec, no; the closest match is always",
    ],
    [["serve", "--log-level", "warning"], "info, warn, error, silent; the closest match is warn"],
    [["serve", "--help=1"], "--help takes no value"],
    [["serve", "--listen"], "--listen needs a value: --listen <host:port>"],
    [["serve", "--listen", "--maxclients", "1"], "--listen needs a value: --listen <host:port>"],
    [
      ["serve", "--listen", "8102"],
      '--listen cannot be "8102": give host:port, as in 127.0.0.1:8102',
    ],
    [
      ["serve", "--listen", "a:65536"],
      '--listen cannot be "a:65536": give host:port, as in 127.0.0.1:8102',
    ],
    [
      ["serve", "--listen", "::1:80"],
      '--listen cannot be "::1:80": give host:port, as in 127.0.0.1:8102',
    ],
    [
      ["serve", "--listen", "two\nlines"],
      '--listen cannot be "two\\nlines": give host:port, as in 127.0.0.1:8102',
    ],
    [
      ["serve", "--log-level", "loud"],
      '--log-level cannot be "loud": give one of debug, info, warn, error, silent',
    ],
    [
      ["serve", "--maxmemory", "lots"],
      '--maxmemory cannot be "lots": give a number of bytes from 0 to 9007199254740991, with an optional unit, as in 100mb',
    ],
    [
      ["serve", "--maxclients", "-1"],
      '--maxclients cannot be "-1": give a whole number from 1 to 1000000',
    ],
    [
      ["serve", "--maxclients", ""],
      '--maxclients cannot be "": give a whole number from 1 to 1000000',
    ],
    [["serve", "--protected-mode", "maybe"], '--protected-mode cannot be "maybe": give yes or no'],
    [
      ["serve", "--maxmemory-policy", "fifo"],
      '--maxmemory-policy cannot be "fifo": give one of noeviction, allkeys-lru, volatile-lru, allkeys-random, volatile-random, volatile-ttl, allkeys-lfu, volatile-lfu',
    ],
  ])("%j", (args, message) => {
    expect(() => readInvocation(args, {})).toThrow(message);
    expect(message).not.toContain("\n");
  });

  it("the error names the environment variable if its value is invalid", () => {
    expect(() => readInvocation(["serve"], { RINGLET_TIMEOUT: "soon" })).toThrow(
      'RINGLET_TIMEOUT cannot be "soon": give a whole number from 0 to 2147483647',
    );
  });
});

it("accepts flags written with an en dash, an em dash or a single hyphen", () => {
  for (const flag of [
    "\u2014maxclients",
    "\u2013maxclients",
    "\u2013\u2013maxclients",
    "-maxclients",
  ]) {
    expect(serve([flag, "6"]).settings).toEqual({ maxClients: 6 });
  }
  expect(serve(["--requirepass", "-data"]).settings).toEqual({ password: "-data" });
});

describe("environment variables", () => {
  it("that are unknown are reported with the closest match", () => {
    const environment = {
      RINGLET_MAXMEMRY: "1",
      RINGLET_BANANA: "1",
      RINGLET_PORT: "7000",
      RINGLET_DATADIR: "",
      RINGLET_MAXMEMORY: "1",
      RINGLET_CLUSTER_SECRET: "s",
      RINGLET_PASSWORD: "s",
      PATH: "/",
    };
    expect(unknownVariables(environment, "serve")).toEqual([
      "The variable RINGLET_MAXMEMRY is unknown and has no effect. Did you mean RINGLET_MAXMEMORY?",
      "The variable RINGLET_BANANA is unknown and has no effect.",
      "The variable RINGLET_PORT is unknown and has no effect. Did you mean RINGLET_LISTEN?",
    ]);
  });

  it.each([
    ["RINGLET_PASS", "REQUIREPASS", "PASSWORD"],
    ["RINGLET_PASSWD", "REQUIREPASS", "PASSWORD"],
  ])("for %s, the suggested password variable depends on the command", (name, own, other) => {
    const meant = (command: "serve" | "dev" | "group" | "status") =>
      unknownVariables({ [name]: "sesame" }, command).map(
        (text) => /mean RINGLET_(\w+)/.exec(text)?.[1],
      );
    expect([meant("serve"), meant("dev"), meant("group"), meant("status")]).toEqual([
      ...[[own], [own]],
      ...[[other], [other]],
    ]);
  });

  it("that Kubernetes injects for a service named ringlet are not reported as unknown", () => {
    const environment = {
      RINGLET_PORT: "tcp://10.0.0.1:8102",
      RINGLET_SERVICE_HOST: "10.0.0.1",
      RINGLET_SERVICE_PORT: "8102",
      RINGLET_SERVICE_PORT_RESP: "8102",
      RINGLET_PORT_8102_TCP: "tcp://10.0.0.1:8102",
      RINGLET_PORT_8102_TCP_ADDR: "10.0.0.1",
      RINGLET_WEB_PORT_8104_TCP_PROTO: "tcp",
      RINGLET_WEB_SERVICE_HOST: "10.0.0.1",
    };
    expect(unknownVariables(environment, "serve")).toEqual([]);
  });

  it("RINGLET_PASSWORD without a node password stops serve and dev from starting", () => {
    const other = { RINGLET_PASSWORD: "sesame" };
    for (const command of ["serve", "dev"]) {
      expect(() => readInvocation([command], other)).toThrow(
        /^RINGLET_PASSWORD .* RINGLET_REQUIREPASS$/,
      );
    }
    const both = { ...other, RINGLET_REQUIREPASS: "sesame" };
    expect(serve([], both).settings).toEqual({ password: "sesame" });
    expect(serve(["--requirepass", "x"], other).settings).toEqual({ password: "x" });
    expect(readInvocation(["group", "status"], other)).toMatchObject({
      options: { password: "sesame" },
    });
  });
});

describe("the help text", () => {
  it.each([
    [["--help"], undefined, false],
    [["-h"], undefined, false],
    [["help"], undefined, false],
    [["serve", "--help"], "serve", false],
    [["--help", "serve"], "serve", false],
    [["help", "serve"], "serve", false],
    [["serve", "--listen", "a:1", "--hlep", "-h"], "serve", false],
    [["snapshot", "export", "--help"], "snapshot", false],
    [["serve", "--help", "all"], "serve", true],
    [["serve", "--help=all"], "serve", true],
  ])("is requested by %j", (args, of, isWhole) => {
    expect(readInvocation(args, {})).toEqual({ command: "help", of, isWhole });
  });

  it("at the top level lists every command within 24 lines", () => {
    for (const name of COMMAND_NAMES)
      expect(helpText()).toMatch(new RegExp(`^  ringlet ${name} `, "m"));
    expect(helpText().split("\n").length).toBeLessThanOrEqual(24);
  });

  it("of a command shows at most ten flags, and refers to --help all for the rest", () => {
    for (const name of COMMAND_NAMES) {
      const flags = commandHelp(name, false).match(/^ {2}(-\w, )?--/gm)!;
      expect([name, flags.length]).toEqual([name, Math.min(10, COMMANDS[name].flags.length)]);
    }
    expect(commandHelp("serve", false)).toContain("ringlet serve --help all");
    expect(commandHelp("serve", true)).not.toContain("--help all");
  });

  it("names every flag, its variable and its default", () => {
    const words = commandHelp("serve", true).replace(/\s+/g, " ");
    for (const flag of FLAGS) {
      expect(words).toContain(`${usageOf(flag)} ${flag.description} Default: ${flag.default}.`);
      if (flag.flagOnly === true) continue;
      expect(words).toContain(`Default: ${flag.default}. Variable: ${variableOf(flag.name)}.`);
    }
  });

  it("fits 80 columns", () => {
    const texts = [helpText(), ...COMMAND_NAMES.map((name) => commandHelp(name, true))];
    expect(texts.flatMap((text) => text.split("\n")).filter((line) => line.length > 80)).toEqual(
      [],
    );
  });
});

it.each([[["--version"]], [["-v"]], [["serve", "--version"]]])(
  "%j asks for the version",
  (args) => {
    expect(readInvocation(args, {})).toEqual({ command: "version" });
  },
);
