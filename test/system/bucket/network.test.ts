// A home on MinIO, reached by name, with TLS and through a proxy.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingMessage, request } from "node:http";
import { type AddressInfo, connect, type Server } from "node:net";
import { type Duplex, pipeline } from "node:stream";
import { createServer as createTlsServer } from "node:tls";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { breadth } from "../../breadth.ts";
import { DATA_RIGHTS, inBun, inDeno } from "../../long/package/runtimes.ts";
import { Authority, testDirectory } from "../helpers/certificates.ts";
import { ENVIRONMENT, sharedS3Server } from "./s3-servers.ts";

const serverOf = sharedS3Server("minio");
const PROGRAM = fileURLToPath(new URL("network-program.mjs", import.meta.url));
const RUNTIMES = {
  "Node.js": () => ({ node: process.execPath, nodeFlags: [] }),
  Deno: (context, folder) => inDeno(context, folder, DATA_RIGHTS),
  Bun: inBun,
};

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

const relay = (socket: Duplex, port: number) =>
  pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});

/** Demands a password, and sends all requests to one port and all tunnels to the other. */
function startProxy(port: number, tlsPort: number): Promise<number> {
  const isKnown = ({ headers }: IncomingMessage) =>
    headers["proxy-authorization"] === `Basic ${btoa("me:p@ss")}`;
  const proxy = createServer((given, response) => {
    if (!isKnown(given)) return response.writeHead(407).end();
    const { pathname, search } = new URL(given.url!);
    const options = { method: given.method, headers: given.headers, path: pathname + search };
    const sent = request({ ...options, host: "127.0.0.1", port, agent: false }, (reply) =>
      reply.pipe(response.writeHead(reply.statusCode!, reply.headers)),
    );
    return given.pipe(sent).on("error", () => response.destroy());
  });
  proxy.on("connect", (given, socket) => {
    socket.write(`HTTP/1.1 ${isKnown(given) ? "200 OK" : "407 Unknown user"}\r\n\r\n`);
    relay(socket, tlsPort);
  });
  return listen(proxy);
}

it.for(Object.keys(RUNTIMES).slice(0, breadth(1, 3)))(
  "uses a proxy only on request in %s",
  { timeout: 120_000 },
  async (name, context) => {
    const folder = testDirectory();
    const runtime = RUNTIMES[name](context, folder);
    const server = await serverOf(context);
    const port = Number(new URL(server.endpoint).port);
    const authority = new Authority(folder, "authority");
    const secured = ({ cert, key }, to: number) =>
      listen(
        createTlsServer({ cert: readFileSync(cert), key: readFileSync(key) }, (socket) =>
          relay(socket, to),
        ),
      );
    const pair = authority.issue("store");
    const tlsPort = await secured(pair, port);
    const proxy = await startProxy(port, tlsPort);
    const cut = await listen(createServer().on("connection", (socket) => socket.destroy()));
    const url = async (endpoint: string, more = "") => (await server.freshBucket(endpoint)) + more;
    const cases = [
      [await url(`https://localhost:${tlsPort}`), /^ok$/],
      [await url(`https://localhost:${cut}`, "&proxy=env"), /^ok$/],
      [await url(`http://localhost:${cut}`, "&proxy=env"), /^ok$/],
      [
        await url(
          `https://localhost:${cut}`,
          `&proxy=https://localhost:${await secured(pair, proxy)}`,
        ),
        /^BUCKET_ENDPOINT .*through the proxy.*407 Unknown user/,
      ],
      [
        await url(`https://[::ffff:127.0.0.1]:${cut}`, "&proxy=env"),
        /^BUCKET_ENDPOINT [^@]*certificate/,
      ],
      [await url(server.endpoint, "&sse=AES256"), /^BUCKET_REFUSED .*KMS.*parameters sse/],
    ] as const;
    const env = {
      ...ENVIRONMENT,
      ...runtime.env,
      HOME: folder,
      AWS_PROFILE: "other",
      NODE_EXTRA_CA_CERTS: authority.file,
      HTTP_PROXY: `http://me:p%40ss@127.0.0.1:${proxy}`,
      https_proxy: `http://me:p%40ss@localhost:${proxy}`,
    };
    const flags = [...runtime.nodeFlags, PROGRAM, ...cases.map(([bucket]) => bucket)];
    const { stdout } = await promisify(execFile)(runtime.node, flags, { env });
    expect(stdout.match(/^(ok|BUCKET_).*/gm), stdout).toEqual(
      cases.map(([, line]) => expect.stringMatching(line)),
    );
    expect(stdout).toContain("ignores AWS_PROFILE");
  },
);
