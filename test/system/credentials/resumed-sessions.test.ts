// Tests that a client cannot avoid the check of its certificate by resuming a TLS session. The
// runtimes differ in how they report a resumed session, so each of them runs a node.
import { appendFileSync, copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  type SecureContext,
  type SecureVersion,
} from "node:tls";
import { beforeEach, expect, it, type TestContext } from "vitest";
import { breadth } from "../../breadth.ts";
import {
  inBun,
  inDeno,
  NODE_MAJORS,
  NODE_RIGHTS,
  type NodeMajor,
  requireNode,
} from "../../long/package/runtimes.ts";
import { Authority, type Pair } from "../helpers/certificates.ts";
import { freePorts } from "../helpers/cluster-harness.ts";
import { type RunOptions, startNode } from "../helpers/harness.ts";
import { requireProgram } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";
import { LiveFiles } from "./live-files.ts";

const HOST = "127.0.0.1";
const VERSIONS: readonly SecureVersion[] = ["TLSv1.3", "TLSv1.2"];
const SERVER_ONLY = { extension: "extendedKeyUsage=serverAuth" };

const httpGet = (path: string, headers = "") =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\n${headers}\r\n`;
const UPGRADE =
  "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
  "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n";

/** For each kind of connection: its flag, a request, and how the reply to a trusted client begins. */
const PROTOCOLS = {
  redis: ["--listen", "PING\r\n", "+PONG"],
  memcached: ["--memcached-listen", "version\r\n", "VERSION"],
  https: ["--web-listen", httpGet("/ping"), "HTTP/1.1 200"],
  webSocket: ["--web-listen", httpGet("/", UPGRADE), "HTTP/1.1 101"],
  stats: ["--stats-listen", httpGet("/healthz"), "HTTP/1.1 200"],
  peer: ["--dyn-listen", "RINGLET-TLS ok\n", "RINGLET-TLS ok"],
} as const;
type Protocol = keyof typeof PROTOCOLS;
const ALL = Object.keys(PROTOCOLS) as Protocol[];

type RuntimeOf = (context: TestContext, folder: string) => RunOptions;
const RUNTIMES: [string, RuntimeOf][] = [
  ...breadth<readonly NodeMajor[]>([26], NODE_MAJORS).map((major): [string, RuntimeOf] => [
    `Node.js ${major}`,
    (context) => ({ node: requireNode(context, major) }),
  ]),
  ["Deno", (context, folder) => inDeno(context, folder, NODE_RIGHTS)],
  ["Bun", inBun],
];

beforeEach((context) => requireProgram(context, "openssl"));

/** Starts a member whose listeners all demand a certificate from a CA in the returned `caFile`. */
async function startMember(files: LiveFiles, runtime: RunOptions, more: string[] = []) {
  const caFile = join(files.directory, "trusted.pem");
  copyFileSync(files.authority.file, caFile);
  files.put(files.authority.issue("node"));
  const listeners = [...new Set(ALL.map((protocol) => PROTOCOLS[protocol][0]))];
  const ports = await freePorts(listeners.length);
  const portOf = (protocol: Protocol) => ports[listeners.indexOf(PROTOCOLS[protocol][0])]!;
  const flags = [
    ...listeners.flatMap((flag, i) => [flag, `${HOST}:${ports[i]}`]),
    ...["--peers", `${HOST}:${portOf("peer")}`, "--stats-tls", "yes"],
    ...["--tls", "--peer-tls"].flatMap((prefix) => [
      ...[`${prefix}-cert-file`, files.cert, `${prefix}-key-file`, files.key],
      ...[`${prefix}-ca-cert-file`, caFile],
    ]),
    ...more,
  ];
  await startNode({ ...runtime, flags });
  return { portOf, caFile };
}
type Member = Awaited<ReturnType<typeof startMember>>;

const contexts = new Map<string, SecureContext>();

/** Returns a shared context, because creating a context costs more than a handshake. */
function contextOf(maxVersion: SecureVersion, pair?: Pair): SecureContext {
  const name = `${maxVersion} ${pair?.cert}`;
  if (!contexts.has(name)) {
    const own = pair && { cert: readFileSync(pair.cert), key: readFileSync(pair.key) };
    contexts.set(name, createSecureContext({ maxVersion, ...own }));
  }
  return contexts.get(name)!;
}

/** A client that offers the session of its previous connection, as browsers and HTTPS agents do. */
class ResumingClient {
  readonly protocol: Protocol;
  readonly name: string;
  /** True if the last connection has resumed a session. */
  hasResumed = false;
  readonly #options: ConnectionOptions;
  #session: Buffer | undefined;

  constructor(protocol: Protocol, port: number, version: SecureVersion, pair?: Pair) {
    const secureContext = contextOf(version, pair);
    this.#options = { host: HOST, port, rejectUnauthorized: false, secureContext };
    this.name = `${protocol} ${version}`;
    this.protocol = protocol;
  }

  /** Connects, and resolves to true if the node serves the request. */
  isServed(): Promise<boolean> {
    const [, request, expected] = PROTOCOLS[this.protocol];
    const socket = connect({ ...this.#options, session: this.#session });
    socket.on("session", (session) => {
      this.#session = session;
    });
    socket.on("secureConnect", () => {
      this.hasResumed = socket.isSessionReused();
      socket.write(request);
    });
    return new Promise<boolean>((resolve) => {
      socket.on("data", (reply) => resolve(String(reply).startsWith(expected)));
      socket.on("error", () => {}).on("close", () => resolve(false));
    }).finally(() => socket.destroy());
  }
}

/** Connects each client once, and returns the names of the clients that the node serves. */
async function servedOf(clients: readonly ResumingClient[]): Promise<string[]> {
  const served = await Promise.all(clients.map((client) => client.isServed()));
  return clients.filter((_, i) => served[i]).map(({ name }) => name);
}

const namesOf = (clients: readonly ResumingClient[]) => clients.map(({ name }) => name);

/** Returns a client for each protocol and TLS version. */
function clientsOf(member: Member, pair?: Pair, protocols = ALL): ResumingClient[] {
  return protocols.flatMap((protocol) =>
    VERSIONS.map((version) => new ResumingClient(protocol, member.portOf(protocol), version, pair)),
  );
}

it.for(RUNTIMES)(
  "on %s, every listener checks the certificate of a client that resumes a session",
  async ([name, runtimeOf], context) => {
    const files = new LiveFiles();
    const member = await startMember(files, runtimeOf(context, files.directory));
    const other = new Authority(files.directory, "other");
    const untrusted = {
      "no certificate": clientsOf(member),
      "another CA": clientsOf(member, other.issue("stranger")),
      "a server's certificate": clientsOf(member, files.authority.issue("web", SERVER_ONLY)),
    };
    const trusted = clientsOf(member, files.authority.issue("client"));
    for (const attempt of ["first", "second"]) {
      expect(await servedOf(trusted), `${attempt} attempt`).toEqual(namesOf(trusted));
      for (const [fault, clients] of Object.entries(untrusted)) {
        expect(await servedOf(clients), `${attempt} attempt with ${fault}`).toEqual([]);
      }
    }
    // A session that is not resumed cannot outlive its certificate. Deno has a test of its own.
    if (name !== "Deno") expect(namesOf(trusted.filter((one) => one.hasResumed))).toEqual([]);

    copyFileSync(other.file, member.caFile);
    const successor = other.issue("successor");
    const probes = () => clientsOf(member, successor, ["redis", "peer"]);
    await until(async () => (await servedOf(probes())).length === probes().length);
    expect(await servedOf(trusted), "after the CA was replaced").toEqual([]);
  },
);

it("on Deno, a session lasts while its certificate is valid and its CA is trusted", async (context) => {
  const files = new LiveFiles();
  const clock = join(files.directory, "clock.mjs");
  const shift = join(files.directory, "shift-ms");
  writeFileSync(shift, "0");
  writeFileSync(
    clock,
    `const { now } = Date;
     Date.now = () => now() + Number(Deno.readTextFileSync(${JSON.stringify(shift)}));`,
  );
  const runtime = inDeno(context, files.directory, [...NODE_RIGHTS, "--preload", clock]);
  const member = await startMember(files, runtime);
  const brief = clientsOf(member, files.authority.issue("brief", { days: 1 }));
  const lasting = clientsOf(member, files.authority.intermediate("team").issue("lasting"));
  const all = [...brief, ...lasting];
  expect(await servedOf(all)).toEqual(namesOf(all));

  const other = new Authority(files.directory, "other");
  appendFileSync(member.caFile, readFileSync(other.file));
  const successor = other.issue("successor");
  const probes = () => clientsOf(member, successor, ["redis", "peer"]);
  await until(async () => (await servedOf(probes())).length === probes().length);
  expect(await servedOf(all), "after a CA was added").toEqual(namesOf(all));
  expect(all.every((one) => one.hasResumed)).toBe(true);

  writeFileSync(shift, String(2 * 86_400_000));
  expect(await servedOf(brief), "after the expiry").toEqual([]);
  expect(await servedOf(lasting)).toEqual(namesOf(lasting));
});

it("on Bun, HTTPS with optional certificates serves a client without one", async (context) => {
  const files = new LiveFiles();
  const member = await startMember(files, inBun(context), ["--tls-auth-clients", "optional"]);
  const protocols: Protocol[] = ["https", "webSocket", "stats"];
  const anonymous = clientsOf(member, undefined, protocols);
  expect(await servedOf(anonymous)).toEqual(namesOf(anonymous));
  const stranger = new Authority(files.directory, "other").issue("stranger");
  expect(await servedOf(clientsOf(member, stranger, protocols))).toEqual([]);
});
