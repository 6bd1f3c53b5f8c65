// Tests TLS on client listeners with redis-cli, ioredis, the memcached text protocol, and rejected
// clients.
import { execFile } from "node:child_process";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from "node:tls";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { Authority, type Pair, testDirectory } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { runRinglet, startNode } from "../helpers/harness.ts";
import { type ServedNode, serveInProcess } from "../helpers/in-process.ts";
import { requireProgram } from "../helpers/programs.ts";
import { runInProcess } from "../helpers/run-in-process.ts";
import { until } from "../helpers/until.ts";

const run = promisify(execFile);

beforeEach((context) => {
  requireProgram(context, "openssl");
  requireProgram(context, "redis-cli");
});

/** Flags of a node whose doors speak TLS. */
function tlsFlags({ cert, key }: Pair, authority: Authority, authentication = "yes"): string[] {
  return [
    ...["--tls-cert-file", cert, "--tls-key-file", key],
    ...["--tls-ca-cert-file", authority.file, "--tls-auth-clients", authentication],
  ];
}

/** Returns the node:tls options with which a client is accepted. */
function trusted({ cert, key }: Pair, authority: Authority): ConnectionOptions {
  return { cert: readFileSync(cert), key: readFileSync(key), ca: readFileSync(authority.file) };
}

/** All that a client receives until the node closes. */
function received(socket: NodeJS.ReadableStream): Promise<string> {
  return new Promise((resolve) => {
    let text = "";
    socket.on("data", (bytes: Buffer) => {
      text += bytes.toString("latin1");
    });
    socket.on("error", () => {});
    socket.on("close", () => resolve(text));
  });
}

async function logs(node: ServedNode, text: string): Promise<void> {
  await until(
    async () => node.stderr.includes(text),
    () => `the log lacks "${text}":\n${node.stderr}`,
  );
}

function redisCli(port: number, authority: Authority, pair: Pair | undefined, ...words: string[]) {
  const own = pair === undefined ? [] : ["--cert", pair.cert, "--key", pair.key];
  const args = ["-p", String(port), "--tls", "--cacert", authority.file, ...own, ...words];
  return run("redis-cli", args).catch((error: { stdout: string; stderr: string }) => error);
}

it("--test-conf checks the certificate files", async () => {
  const directory = testDirectory();
  const authority = new Authority(directory, "ca");
  const { cert, key } = authority.issue("node");
  const path = join(directory, "node.yml");
  const test = async (keyFile: string, run: typeof runInProcess) => {
    const lines = ["listen: 127.0.0.1:8102", "data_store: embedded", "tls_auth_clients: no"];
    const tls = [`tls_cert_file: ${cert}`, `tls_key_file: ${keyFile}`];
    writeFileSync(path, `p:\n  ${[...lines, ...tls].join("\n  ")}\n`);
    return await run(["serve", "--conf-file", path, "--test-conf"]);
  };
  expect(await test(key, runRinglet)).toMatchObject({ code: 0 });
  const { code, stderr } = await test(authority.issue("other").key, runInProcess);
  expect([code, stderr]).toEqual([2, expect.stringContaining("does not match the certificate in")]);
});

describe("a TLS listener", () => {
  it("serves redis-cli with a certificate, and returns the reason to a client without one", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const node = await startNode({ flags: tlsFlags(authority.issue("node"), authority) });
    expect(node.stdout).toContain(
      "npx ringlet cli --tls --cacert <file> --cert <file> --key <file> -h",
    );
    const client = authority.issue("client");
    expect((await redisCli(node.port, authority, client, "SET", "k", "v")).stdout).toBe("OK\n");
    expect((await redisCli(node.port, authority, client, "GET", "k")).stdout).toBe("v\n");

    const options = { port: node.port, host: node.host, ca: readFileSync(authority.file) };
    expect(await received(connectTls(options))).toBe("-ERR TLS: it presented no certificate\r\n");
    await logs(node, "Refused a client at 127.0.0.1: it presented no certificate.");
  });

  it("refuses certificates that have expired or are from another CA, with the reason", async () => {
    const directory = testDirectory();
    const authority = new Authority(directory, "ca");
    const other = new Authority(directory, "other");
    const node = await serveInProcess({
      flags: tlsFlags(authority.issue("node"), authority, "optional"),
    });
    const connectAs = (pair: Pair) =>
      received(connectTls({ port: node.port, host: node.host, ...trusted(pair, authority) }));
    expect(await connectAs(authority.issue("late", { days: -1 }))).toMatch(
      /^-ERR TLS: its certificate has expired \(CERT_HAS_EXPIRED\)\r\n$/,
    );
    expect(await connectAs(other.issue("stranger"))).toMatch(
      /^-ERR TLS: its certificate is not from a CA in --tls-ca-cert-file \([A-Z_]+\)\r\n$/,
    );
    // One that shows none may come in.
    expect((await redisCli(node.port, authority, undefined, "PING")).stdout).toBe("PONG\n");
  });

  it("serves ioredis pipelines, and values that span many TLS records", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const node = await serveInProcess({ flags: tlsFlags(authority.issue("node"), authority) });
    const redis = new Redis({
      host: node.host,
      port: node.port,
      tls: trusted(authority.issue("client"), authority),
    });
    onTestFinished(() => redis.disconnect());
    const pipeline = redis.pipeline();
    for (let i = 0; i < 1000; i++) pipeline.set(`key:${i}`, `value:${i}`).get(`key:${i}`);
    const replies = await pipeline.exec();
    expect(replies?.filter((_, i) => i % 2 === 1).map(([, value]) => value)).toEqual(
      Array.from({ length: 1000 }, (_, i) => `value:${i}`),
    );
    // A TLS record holds 16 KiB, and the node sends a long reply in parts of 192 KiB.
    const big = Buffer.alloc(breadth(2, 20) * 1024 * 1024);
    for (let i = 0; i < big.length; i += 4) big.writeUInt32LE((i * 2_654_435_761) >>> 0, i);
    expect(await redis.set("big", big)).toBe("OK");
    const values = await Promise.all([redis.getBuffer("big"), redis.getBuffer("big")]);
    expect(values.map((value) => value?.equals(big))).toEqual([true, true]);
  });

  it("serves memcached clients", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const flags = [
      ...tlsFlags(authority.issue("node"), authority, "no"),
      ...["--memcached-listen", "127.0.0.1:0"],
    ];
    const node = await serveInProcess({ flags });
    const port = Number(/memcached on \S+?:(\d+)/.exec(node.stdout)?.[1]);
    const socket = connectTls({ port, host: node.host, ca: readFileSync(authority.file) });
    const answer = received(socket);
    socket.write("set k 5 0 3\r\nabc\r\nget k\r\nquit\r\n");
    expect(await answer).toBe("STORED\r\nVALUE k 5 3\r\nabc\r\nEND\r\n");
  });

  it("serves HTTPS to clients with a certificate, and returns the reason to others", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const flags = ["--stats-listen", "127.0.0.1:0", "--stats-tls", "yes"];
    const node = await serveInProcess({
      flags: [...flags, ...tlsFlags(authority.issue("node"), authority)],
    });
    const url = /stats on (https:\S+?)[,.]? /.exec(node.stdout)?.[1];
    const page = (options: ConnectionOptions) =>
      new Promise<string>((resolve, reject) => {
        const request = get(`${url}/readyz`, { ...options, agent: false }, (response) => {
          let text = `${response.statusCode} `;
          response.setEncoding("utf8").on("data", (more) => {
            text += more;
          });
          response.on("end", () => resolve(text));
        });
        request.on("error", reject);
      });
    expect(await page(trusted(authority.issue("client"), authority))).toBe("200 ready\n");
    expect(await page({ ca: readFileSync(authority.file) })).toBe(
      "403 TLS: it presented no certificate\n",
    );
  });

  it("answers ringlet status and ringlet ring over HTTPS", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const [peerPort] = await freePorts(1);
    const node = await serveInProcess({
      flags: [
        ...["--stats-listen", "127.0.0.1:0", "--stats-tls", "yes"],
        ...["--tokens", "0", "--dyn-listen", `127.0.0.1:${peerPort}`],
        ...tlsFlags(authority.issue("node"), authority),
      ],
    });
    const [, url = "", stats = ""] = /stats on (https:\/\/([\d.:]+\d))/.exec(node.stdout) ?? [];
    const { cert, key } = authority.issue("client");
    const own = ["--cacert", authority.file, "--cert", cert, "--key", key];
    for (const at of [url, stats]) {
      const status = await (at === url ? runRinglet : runInProcess)([
        "status",
        "--stats",
        at,
        ...own,
      ]);
      expect(status).toMatchObject({
        code: 0,
        stdout: expect.stringContaining(": accepting requests"),
      });
    }
    const ring = await runInProcess(["ring", "--stats", url, ...own]);
    expect(ring.stdout).toMatch(/1 member in 1 rack/);
    const stranger = new Authority(testDirectory(), "stranger").file;
    for (const [args, complaint] of [
      [["--stats", stats], /use --stats https:\/\/127\.0\.0\.1/],
      [["--stats", url], /give --cacert <file>/],
      [["--stats", url, "--cacert", stranger], /give --cacert <file>/],
      [["--stats", url, "--cacert", authority.file], /give --cert <file> and --key <file>/],
      [["--stats", url, "--cacert", "/nowhere"], /\/nowhere cannot be read/],
      [["--stats", url, "--cert", cert], /--cert and --key must be used together/],
      [["--stats", `http://${stats}`, ...own], /are for https/],
    ] as const) {
      const { code, stderr } = await runInProcess(["status", ...args]);
      expect([args, stderr]).toEqual([args, expect.stringMatching(complaint)]);
      expect(code).not.toBe(0);
    }
  });

  it("closes clients that do not speak TLS, and keeps serving", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const node = await serveInProcess({
      flags: tlsFlags(authority.issue("node"), authority, "no"),
    });
    const plain = connect({ port: node.port, host: node.host });
    const answer = received(plain);
    plain.write("*1\r\n$4\r\nPING\r\n");
    expect(await answer).not.toContain("PONG");
    await logs(node, "Refused a client at 127.0.0.1: it does not speak TLS.");
    expect((await redisCli(node.port, authority, undefined, "PING")).stdout).toBe("PONG\n");
  });

  it("closes a client whose TLS handshake times out", async () => {
    const authority = new Authority(testDirectory(), "ca");
    const flags = ["--handshake-timeout-ms", "50", ...tlsFlags(authority.issue("n"), authority)];
    const node = await serveInProcess({ flags });
    expect(await received(connect({ port: node.port, host: node.host }))).toBe("");
    await logs(node, "the TLS handshake timed out");
  });

  it("reloads its certificates on SIGHUP, and keeps the old ones if the new ones are invalid", async () => {
    const directory = testDirectory();
    const authority = new Authority(directory, "ca");
    const [first, second] = [authority.issue("first"), authority.issue("second")];
    const live = { cert: join(directory, "live.pem"), key: join(directory, "live.key") };
    const put = ({ cert, key }: Pair) => {
      copyFileSync(cert, live.cert);
      copyFileSync(key, live.key);
    };
    put(first);
    const node = await startNode({ flags: tlsFlags(live, authority, "no") });
    const shown = async () => {
      const options = { port: node.port, host: node.host, ca: readFileSync(authority.file) };
      const socket: TLSSocket = connectTls(options);
      const name = await new Promise((resolve, reject) => {
        socket.on("error", reject);
        socket.on("secureConnect", () => resolve(socket.getPeerCertificate().subject.CN));
      });
      return { socket, name };
    };
    const before = await shown();
    expect(before.name).toBe("first");

    writeFileSync(live.key, readFileSync(second.key));
    node.process.kill("SIGHUP");
    await logs(node, "The certificates cannot be used; the node keeps the previous ones.");
    expect(node.stderr).toContain("does not match the certificate in");
    expect((await shown()).name).toBe("first");

    put(second);
    node.process.kill("SIGHUP");
    await logs(node, "The certificates were reloaded");
    expect((await shown()).name).toBe("second");
    // Connections that were there stay.
    const pong = new Promise((resolve) => before.socket.once("data", resolve));
    before.socket.write("PING\r\n");
    expect(String(await pong)).toBe("+PONG\r\n");
  });

  it("does not start with invalid certificate files, and names the file", async () => {
    const directory = testDirectory();
    const authority = new Authority(directory, "ca");
    const node = authority.issue("node");
    const empty = join(directory, "empty.pem");
    writeFileSync(empty, "nothing\n");
    const attempts: [string[], RegExp][] = [
      [["--tls-cert-file", node.cert], /also set --tls-key-file/],
      [["--tls-ca-cert-file", authority.file], /also set --tls-cert-file/],
      [tlsFlags({ ...node, cert: `${node.cert}.not` }, authority), /--tls-cert-file: .* ENOENT/],
      [
        tlsFlags({ ...node, cert: empty }, authority),
        /--tls-cert-file: .* it contains no certificate/,
      ],
      [tlsFlags({ ...node, key: empty }, authority), /--tls-key-file: .* cannot be used/],
      [
        tlsFlags({ ...node, key: authority.issue("other").key }, authority),
        /does not match the certificate in .*: set --tls-cert-file and --tls-key-file/,
      ],
      [["--stats-tls", "yes", "--stats-listen", "127.0.0.1:0"], /also set --tls-cert-file/],
      [
        ["--tls-cert-file", node.cert, "--tls-key-file", node.key],
        /set --tls-ca-cert-file, or --tls-auth-clients no/,
      ],
    ];
    for (const [flags, message] of attempts) {
      const { code, stderr } = await runInProcess(["serve", "--listen", "127.0.0.1:0", ...flags]);
      expect(stderr).toMatch(message);
      expect(code).toBe(2);
    }
  });
});
