// Tests how `ringlet serve` reads a redis.conf and the flags of redis-server.
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { readInvocation } from "../../../src/cli/arguments/options.ts";
import { SUPPORTED } from "../../../src/conf/redis/supported.ts";
import { TUNING, UNSUPPORTED } from "../../../src/conf/redis/unsupported.ts";

let dir: string;
beforeEach(() => {
  dir = realpathSync(mkdtempSync(join(tmpdir(), "ringlet redis.conf é ")));
});
afterEach(() => rmSync(dir, { recursive: true }));

function write(name: string, text: string | Uint8Array): string {
  const path = join(dir, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

function serve(args: readonly string[], environment = {}) {
  const invocation = readInvocation(["serve", ...args], environment);
  if (invocation.command !== "serve") throw new Error("not serve");
  return invocation.options;
}

/** Quotes a path for a redis.conf, where the backslashes of Windows must be escaped. */
const quoted = (...parts: string[]) => JSON.stringify(join(...parts));

const read = (text: string, ...args: string[]) => serve([write("redis.conf", text), ...args]);
const warnings = (text: string) => read(text).warnings.map(({ message }) => message);

describe("a redis.conf", () => {
  it("has the defaults of Redis if it is empty", () => {
    expect(read("# nothing\n")).toMatchObject({
      listeners: { bind: ["*", "-::*"], port: 6379 },
      settings: { dataFolder: resolve("ringlet") },
      redisFiles: { dir: resolve() },
      stats: undefined,
      cluster: undefined,
      warnings: [{ message: expect.stringContaining("the file has no directives") }],
    });
  });

  it("sets listeners, settings and the log, with paths relative to dir", () => {
    const lines = [
      "bind 127.0.0.1 -::1",
      "port 7000",
      "unixsocket redis.sock",
      "unixsocketperm 770",
      "logfile redis.log",
      "loglevel warning",
      `dir ${quoted(dir)}`,
      "appendonly yes",
      "appendfsync always",
      "dbfilename other.rdb",
      "maxmemory 1k",
      "maxmemory 2GB",
      "timeout 30",
      "hash-max-ziplist-entries 7",
      "notify-keyspace-events Ex",
      "client-output-buffer-limit normal 1m 0 0 pubsub 2mb 0 0",
    ];
    const options = read(lines.join("\n"));
    expect(options).toMatchObject({
      listeners: {
        bind: ["127.0.0.1", "-::1"],
        port: 7000,
        unixsocket: join(dir, "redis.sock"),
        unixsocketperm: 0o770,
      },
      logFile: join(dir, "redis.log"),
      logLevel: "warn",
      redisFiles: { dir, appendonly: true, dbfilename: "other.rdb" },
      warnings: [],
    });
    expect(options.settings).toEqual({
      dataFolder: join(dir, "ringlet"),
      fsync: "always",
      maxMemoryBytes: 2 * 1024 ** 3,
      idleTimeoutSeconds: 30,
      hashListpackEntries: 7,
      keyspaceEvents: "xE",
      outputLimitBytes: 1_000_000,
      subscriberLimitBytes: 2 * 1024 ** 2,
    });
  });

  it("sets the command logs, with the names of Redis and of Valkey", () => {
    const lines = [
      "slowlog-log-slower-than -1",
      "commandlog-slow-execution-max-len 7",
      "latency-tracking-info-percentiles 50 99.90",
    ];
    expect(read(lines.join("\n")).settings).toMatchObject({
      slowlogMicroseconds: -1,
      slowlogEntries: 7,
      latencyPercentiles: "50 99.9",
    });
    expect(() => read("latency-tracking-info-percentiles 101")).toThrow("from 0 to 100");
  });

  it.each([
    ['"a b"', "a b"],
    ["'a \"b\" \\n'", 'a "b" \\n'],
    ["'it\\'s'", "it's"],
    ['"\\x41\\xc3\\xa9\\t\\"\\\\"', 'Aé\t"\\'],
    ["#a#b", "#a#b"],
    ["a\\b", "a\\b"],
    ["abc # the password", "abc"],
    ["abc:", "abc:"],
    ['""', ""],
  ])("reads the value %s", (written, password) => {
    expect(read(`port 1\nrequirepass ${written}`).settings.password).toBe(password);
  });

  it.each<[string, string | Uint8Array]>([
    ["CRLF and a BOM", "\ufeffport 7000\r\nrequirepass Ab\r\n"],
    ["upper case", "PORT 7000\nRequirePass Ab"],
    ["tabs and indentation", "\t port\t7000 \n  # comment\n  requirepass \u00a0Ab\t"],
    ["quotes", '"port" \'7000\'\nrequirepass "Ab"'],
    ["UTF-16", Buffer.from("\ufeffport 7000\r\nrequirepass Ab", "utf16le")],
  ])("may have %s, and any name", (_, text) => {
    expect(serve(["-c", write("settings", text)])).toMatchObject({
      listeners: { port: 7000 },
      settings: { password: "Ab" },
    });
  });

  it("is not confused with YAML in a file named .conf", () => {
    const { listeners, settings, stats, backend } = read("listen: a:1\ndata: d\nrequirepass: p");
    expect(listeners).toEqual({ listen: { host: "a", port: 1 } });
    expect(settings).toEqual({ dataFolder: "d", password: "p" });
    expect([stats, backend]).toEqual([undefined, undefined]);
  });

  it.each([
    ['save ""\nappendonly no', false],
    ['save ""', true],
    ["appendonly no", true],
    ['save ""\nappendonly yes', true],
    ['save ""\nsave 60 1\nappendonly no', true],
    ['save 60 1 300 5\nsave ""\nappendonly no', false],
  ])("with dir and %j persists: %s", (text, persists) => {
    const { settings, redisFiles } = read(`dir ${quoted(dir)}\n${text}`);
    expect(settings.dataFolder).toBe(persists ? join(dir, "ringlet") : undefined);
    expect(redisFiles?.dir).toBe(dir);
  });

  it("uses its certificate only with a TLS port", () => {
    const [cert, key] = [write("c.pem", ""), write("k.pem", "")];
    const text = `tls-cert-file ${quoted(cert)}\ntls-key-file ${quoted(key)}`;
    expect(read(text).settings.tlsCertFile).toBeUndefined();
    expect(warnings(text)[0]).toContain("tls-cert-file (without tls-port)");
    expect(read(text, "--tls-port", "1").settings.tlsCertFile).toBe(cert);
    expect(read(`${text}\ntls-port 1\ntls-auth-clients no`).settings.tlsKeyFile).toBe(key);
  });

  it("names the line of a missing TLS file, unless a flag supplies the file", () => {
    const pem = write("all.pem", "");
    const text = `tls-port 1\ntls-cert-file ${quoted(pem)}\ntls-key-file ${quoted(pem)}`;
    expect(() => read(text)).toThrow(/:1:1: error: tls-port needs tls-ca-cert-file/);
    expect(read(text, "--tls-auth-clients", "no").listeners.tlsPort).toBe(1);
    const missing = `${text}\ntls-ca-cert-file ${quoted(dir, "none.pem")}`;
    expect(() => read(missing)).toThrow(/:4:1: error: tls-ca-cert-file cannot be read: ENOENT/);
    expect(read(missing, "--tls-ca-cert-file", pem).settings.tlsCaFile).toBe(pem);
  });

  it("gets one warning for all tuning directives, and one each for the process", () => {
    const text =
      "hz 10\ndaemonize yes\npidfile /p\nio-threads 4\nhz 20\nsupervised no\ndatabases 16";
    expect(warnings(`${text}\nmaxmemory-policy allkeys-lrm`)).toEqual([
      "these directives have no effect in Ringlet: hz, io-threads",
      expect.stringMatching(/^daemonize has no effect/),
      expect.stringMatching(/^pidfile has no effect/),
      "maxmemory-policy allkeys-lrm is not supported: Ringlet uses allkeys-lru",
    ]);
  });

  it.each([
    ["replicaof 10.0.0.1 6379", "--peers"],
    ["SLAVEOF 10.0.0.1 6379", "--peers"],
    ["min-replicas-to-write 1", "--peers"],
    ["cluster-enabled yes", "--peers"],
    ["tls-protocols TLSv1.3", "proxy"],
    ["loadmodule /m.so", "keep that data in Redis"],
  ])("stops at %s, and names the alternative", (line, alternative) => {
    const error = new RegExp(`redis.conf:2:1: error: \\S+ is not supported: .*${alternative}`);
    expect(() => read(`port 1\n${line}`)).toThrow(error);
  });

  it("adds up the commands that directives, flags and variables disable", () => {
    const text = "rename-command FLUSHDB \"\"\r\nRENAME-COMMAND flushall ''\ndisable-commands a, b";
    const flags = ["--rename-command", "KEYS", "", '--rename-command DEBUG ""'];
    const { settings } = serve([write("redis.conf", text), ...flags], {
      RINGLET_DISABLE_COMMANDS: "save",
    });
    expect(settings.disabledCommands).toBe("FLUSHDB,flushall,a,,b,KEYS,DEBUG,save");
  });

  it("reads the modules of Redis Stack and Redis 8, and names what has no effect", () => {
    const lines = [
      "loadmodule /opt/redis-stack/lib/rediscompat.so",
      "loadmodule /opt/redis-stack/lib/redisearch.so MAXSEARCHRESULTS 10000 timeout 700",
      "loadmodule ./modules/redisjson/rejson.so",
      "loadmodule ./modules/redistimeseries/redistimeseries.so",
      "search-default-dialect 2",
      "search-on-timeout return",
      "search-threads 4",
      'ts-compaction-policy ""',
    ];
    const { settings, warnings } = read(lines.join("\n"), "--search-workers", "2");
    expect(settings).toMatchObject({ searchTimeoutMs: 700, searchDefaultDialect: 2 });
    expect(warnings.map(({ message }) => message)).toEqual([
      expect.stringMatching(/loadmodule \(arguments.*on-timeout.*threads.*policy, search-workers$/),
      expect.stringMatching(/^loadmodule has no effect: .*"redistimeseries.so"/),
    ]);
  });

  it("warns of the Bloom module's other types, and of changed defaults", () => {
    const messages = (text: string) => read(text).warnings.map(({ message }) => message);
    expect(messages("bf-error-rate 0.01\nbf-initial-size 100\nbf-expansion-factor 2")).toEqual([]);
    expect(messages("loadmodule redisbloom.so INITIAL_SIZE 400\nbf-error-rate 0.001")).toEqual([
      expect.stringMatching(/built in. Ringlet has no CF.*arguments have no effect.*BF.RESERVE/),
      expect.stringMatching(/^bf-error-rate has no effect: .*BF.RESERVE/),
    ]);
  });

  it.each([
    ["", undefined],
    ["enable-debug-command no", "debug"],
    ["enable-debug-command LOCAL", "debug"],
    ["enable-debug-command no\nenable-debug-command yes", undefined],
    ['rename-command KEYS ""\nenable-debug-command no', "KEYS,debug"],
  ])("with %j, the disabled commands are %s", (text, disabled) => {
    expect(read(`port 7000\n${text}`).settings.disabledCommands).toBe(disabled);
  });

  it.each([
    ["shutdown-on-sigterm save", true],
    ['shutdown-on-sigint "SAVE now"', true],
    ["shutdown-on-sigterm nosave", false],
    ["shutdown-on-sigterm save\nshutdown-on-sigterm default", false],
  ])("with %j and no other persistence, the data is stored: %s", (text, isStored) => {
    const { dataFolder } = read(`save ""\nappendonly no\n${text}`).settings;
    expect(dataFolder).toBe(isStored ? resolve("ringlet") : undefined);
  });

  it("accepts the values with which those directives are off", () => {
    const text = 'replicaof a 1\nreplicaof NO ONE\nslaveof ""\naclfile ""\nmin-replicas-to-write 0';
    expect(warnings(`${text}\ncluster-enabled no\ntls-protocols "TLSv1.2 TLSv1.3"`)).toEqual([]);
  });

  it.each([
    ["maxmemroy 1gb", '2:1: error: unknown directive "maxmemroy": write maxmemory'],
    ["search-timout 5", '2:1: error: unknown directive "search-timout": write search-timeout'],
    [
      "rename-command CONFIG sesame",
      '2:1: error: rename-command cannot give "CONFIG" another name',
    ],
    ["rename-command CONFIG", '2:1: error: rename-command takes a command and ""'],
    ["  port 70000", '2:3: error: port cannot be "70000"'],
    ["port 0", "2:1: error: port 0 leaves no listener"],
    ["maxmemory 1.5gb", '2:1: error: maxmemory cannot be "1.5gb"'],
    ["bind 127.0.0.1:6379", '2:1: error: bind cannot be "127.0.0.1:6379"'],
    ["save 60", '2:1: error: save cannot be "60"'],
    ["dir /no/such/directory", "2:1: error: dir cannot be used: ENOENT"],
    ["unixsocket /no/such/redis.sock", "2:1: error: unixsocket cannot be created: ENOENT"],
    ["tls-port 1", "2:1: error: tls-port needs tls-cert-file"],
    ["dbfilename a/b.rdb", "2:1: error: dbfilename cannot be"],
    ["notify-keyspace-events Q", "2:1: error: notify-keyspace-events cannot be"],
    ["stats-listen a:1", "2:1: error: stats-listen is not a directive of redis.conf"],
    ["requirepass", "2:1: error: requirepass needs a value"],
    ["requirepass open sesame", "2:1: error: requirepass takes one value, not 2"],
    ["requirepass=sesame", '2:1: error: write a space after requirepass, without "="'],
    ['requirepass "sesame', '2:13: error: a " is not closed'],
    ['requirepass "open"sesame', '2:18: error: a closing " must be followed by a space'],
    ['requirepass "sesame\\xff"', "2:1: error: requirepass is not valid UTF-8"],
  ])("names the file and the line of %j, and no password", (line, error) => {
    const attempt = () => read(`hz 10\n${line}`);
    expect(attempt).toThrow(`${join(dir, "redis.conf")}:${error}`);
    expect(attempt).not.toThrow("sesame");
  });

  it("has each directive in only one table", () => {
    const others = [...Object.keys(SUPPORTED), ...Object.keys(UNSUPPORTED)];
    expect(others.filter((name) => TUNING.has(name))).toEqual([]);
  });
});

describe("include", () => {
  it("reads files in place, and the matches of a pattern in alphabetical order", () => {
    write("conf.d/20-b.conf", "maxclients 20");
    write("conf.d/10-a.conf", "maxclients 10\ntimeout 10\nport 10");
    write("conf.d/.hidden.conf", "nonsense");
    write("conf.d/10-a.conf.old", "nonsense");
    const text = `timeout 1\ninclude ${quoted(dir, "co?f.[c-e]/*.conf")}\ninclude ${quoted(dir, "none/*")}\nport 2`;
    expect(read(text)).toMatchObject({
      listeners: { port: 2 },
      settings: { maxClients: 20, idleTimeoutSeconds: 10 },
    });
  });

  it("looks for a relative path in dir, and then beside the file", () => {
    write("data/a.conf", "port 1");
    write("a.conf", "port 2");
    expect(read(`dir ${quoted(dir, "data")}\ninclude a.conf`).listeners.port).toBe(1);
    expect(read("include a.conf\ninclude a.conf").listeners.port).toBe(2);
  });

  it("reports errors at the included file, a missing file, and a cycle", () => {
    const inner = write("inner.conf", "\n\nport x");
    expect(() => read(`include ${quoted(inner)}`)).toThrow(
      `${inner}:3:1: error: port cannot be "x"`,
    );
    expect(() => read(`include ${quoted(dir, "no.conf")}`)).toThrow(
      /redis.conf:1:1: .*no.conf cannot be read/,
    );
    expect(() => read(`include ${quoted(dir)}`)).toThrow("it is not a regular file");
    write("inner.conf", "include redis.conf");
    expect(() => read("include inner.conf")).toThrow(
      /inner.conf:1:1: .*redis.conf includes itself/,
    );
  });

  it("reports a cycle through a symbolic link", ({ skip }) => {
    skip(process.platform === "win32", "Windows needs a privilege to create symbolic links");
    symlinkSync(join(dir, "redis.conf"), join(dir, "link"));
    write("inner.conf", "include link");
    expect(() => read("include inner.conf")).toThrow(/inner.conf:1:1: .*link includes itself/);
  });

  it("stops at files that include each other exponentially often", () => {
    for (let i = 0; i < 40; i++)
      write(`${i}.conf`, `include ${quoted(dir, `${i + 1}.conf`)}\n`.repeat(2));
    write("40.conf", "");
    expect(() => read(`include ${quoted(dir, "0.conf")}`)).toThrow(
      "more than 1000 files are included",
    );
  });
});

describe("the flags of redis-server", () => {
  it("have several values, and need no file", () => {
    const args = "--bind 127.0.0.1 -::1 --save 60 1 --port 7 --loglevel warning --appendfsync no";
    expect(serve([...args.split(" "), "--dir", dir, "--maxmemory", "1mb"])).toMatchObject({
      listeners: { bind: ["127.0.0.1", "-::1"], port: 7 },
      logLevel: "warn",
      settings: { dataFolder: join(dir, "ringlet"), fsync: "no", maxMemoryBytes: 1024 ** 2 },
      redisFiles: { dir },
    });
  });

  it.each([
    [["--save", "", "--appendonly", "no"], undefined],
    [["--save", ""], undefined],
    [['--save ""'], undefined],
    [["--save", "--port", "1"], undefined],
    [["--appendonly", "no"], resolve("ringlet")],
    [["--appendonly", "yes"], resolve("ringlet")],
    [["--save 60 1", "--port 1"], resolve("ringlet")],
    [["--appendonly=yes", "--data", "d"], "d"],
  ])("%j store the data in %s", (args, folder) => {
    expect(serve(args).settings.dataFolder).toBe(folder);
  });

  it("override the file and variables, before or after the file's name", () => {
    const path = write("redis.conf", "port 1\nbind a\nappendfsync no\nloglevel debug\ntimeout 1");
    const flags = [
      "--port",
      "2",
      "--appendfsync",
      "always",
      "--loglevel",
      "nothing",
      "--bind",
      "b",
    ];
    const variables = { RINGLET_FSYNC: "no", RINGLET_LOG_LEVEL: "info", RINGLET_TIMEOUT: "2" };
    for (const args of [
      [path, ...flags],
      [...flags, path],
      [...flags, "-c", path],
    ]) {
      expect(serve(args, variables)).toMatchObject({
        listeners: { bind: ["b"], port: 2 },
        logLevel: "silent",
        settings: { fsync: "always", idleTimeoutSeconds: 2 },
      });
    }
  });

  it("replace an LRM policy with LRU, as the directive does", () => {
    for (const args of [
      ["--maxmemory-policy", "allkeys-lrm"],
      ["--maxmemory-policy=ALLKEYS-LRM"],
    ]) {
      expect(serve(args)).toMatchObject({
        settings: { maxMemoryPolicy: "allkeys-lru" },
        warnings: [{ message: expect.stringContaining("Ringlet uses allkeys-lru") }],
      });
    }
  });

  it("do not print the rest of an unquoted password", () => {
    const attempt = () => serve(["--requirepass", "open", "sesame"]);
    expect(attempt).toThrow("--requirepass takes one value");
    expect(attempt).not.toThrow("sesame");
  });

  it("read a relative --dir from the current directory", () => {
    expect(read(`dir ${quoted(dir)}`, "--dir", ".").redisFiles?.dir).toBe(resolve());
  });

  it("replace one half of the address in a YAML file", () => {
    const path = write("node.yml", "listen: a:1\ntokens: 0\ndyn_listen: a:2");
    expect(serve([path, "--port", "3"]).listeners).toEqual({
      listen: { host: "a", port: 3 },
      port: 3,
    });
    expect(serve([path, "--bind", "b"])).toMatchObject({
      listeners: { listen: undefined, bind: ["b"], port: 1 },
      cluster: { options: { listen: { host: "b", port: 2 } } },
    });
  });

  it.each([
    [["--appendonly", "maybe"], '--appendonly cannot be "maybe": give one of yes, no'],
    [["--replicaof", "a", "1"], "--replicaof is not supported"],
    [["a.conf", "-c", "b.conf"], "give one configuration file"],
    [["redis6379"], "If it is a configuration file, write ./redis6379"],
    [["--dir"], "--dir needs a value"],
    [["--bind"], "--bind needs a value"],
    [["--unixsocketperm", "999"], '--unixsocketperm cannot be "999"'],
  ])("%j are refused", (args, message) => {
    expect(() => serve(args)).toThrow(message);
  });
});
