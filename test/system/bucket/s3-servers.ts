// Starts MinIO or SeaweedFS on loopback, with its own credentials and without any outside traffic.
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { AwsClient } from "aws4fetch";
import { afterAll, type TestContext } from "vitest";
import { freePorts } from "../helpers/cluster-harness.ts";
import { requireServer } from "../helpers/programs.ts";
import { until } from "../helpers/until.ts";

export type S3ServerName = "minio" | "seaweedfs";

export const CREDENTIALS = {
  accessKeyId: "RINGLETTESTACCESSKEY",
  secretAccessKey: "ringlet/test+secret",
};

/** The variables that a client of these servers needs. */
export const ENVIRONMENT = {
  AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
};

/**
 * Returns a function that gives the tests of a file one server, which starts on first use and stops
 * after the last test. Call it outside the tests. Only breadth tests may use SeaweedFS.
 */
export function sharedS3Server(name: S3ServerName): (context: TestContext) => Promise<S3Server> {
  const server = new S3Server();
  let started: Promise<void> | undefined;
  afterAll(() => server.stop());
  return async (context) => {
    started ??= server.start(name, requireServer(context, name));
    await started;
    return server;
  };
}

export class S3Server {
  endpoint = "";
  readonly #client = new AwsClient({
    ...CREDENTIALS,
    service: "s3",
    region: "us-east-1",
    retries: 0,
  });
  #buckets = 0;
  #running: { child: ChildProcess; closed: Promise<unknown>; files: string[] } | undefined;

  async start(name: S3ServerName, program: string): Promise<void> {
    const folder = mkdtempSync(join(tmpdir(), "ringlet-s3-"));
    const ports = await freePorts(name === "minio" ? 1 : 8);
    this.endpoint = `http://127.0.0.1:${ports[0]}`;
    const flags = name === "minio" ? minioFlags(folder, ports) : seaweedFlags(folder, ports);
    const env = { HOME: folder, TMPDIR: folder, ...(name === "minio" && MINIO_VARIABLES) };
    const child = spawn(program, flags, { cwd: folder, env, stdio: ["ignore", "pipe", "pipe"] });
    const closed = new Promise((resolve) => child.on("close", resolve));
    // SeaweedFS puts these sockets into /tmp, whatever TMPDIR says.
    const sockets = SEAWEED_PARTS.map(
      (part, at) => `/tmp/seaweedfs-${part}-grpc-${ports[2 * at + 1]}.sock`,
    );
    this.#running = { child, closed, files: name === "minio" ? [folder] : [folder, ...sockets] };
    let output = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.on("data", (chunk) => {
        output = (output + chunk).slice(-4000);
      });
    }
    // Both servers listen before they can store anything.
    const isReady = async () => {
      if (child.exitCode !== null) throw new Error(`${name} has exited:\n${output}`);
      await this.request("PUT", "/buckets").catch(() => {});
      const reply = await this.request("PUT", "/buckets/ready", "x".repeat(4096)).catch(() => {});
      return reply?.status === 200;
    };
    await until(isReady, () => `${name} did not start:\n${output}`);
  }

  /** Creates a bucket, and returns a URL in it. Pass a proxy's endpoint to go through the proxy. */
  async freshBucket(endpoint = this.endpoint, prefix = "ringlet"): Promise<string> {
    const name = `bucket-${++this.#buckets}`;
    const { status, text } = await this.request("PUT", `/${name}`);
    if (status !== 200) throw new Error(`could not create a bucket: ${text}`);
    // SeaweedFS allocates volumes on a bucket's first write, and not within 15 s of its start.
    await this.request("PUT", `/${name}/first`, "x".repeat(4096));
    await this.request("DELETE", `/${name}/first`);
    return `s3://${name}/${prefix}?endpoint=${endpoint}`;
  }

  /** Sends a signed request without Ringlet's client. `path` starts with the bucket's name. */
  async request(method: string, path: string, body?: BodyInit, headers?: Record<string, string>) {
    const response = await this.#client.fetch(this.endpoint + path, { method, body, headers });
    return { status: response.status, text: await response.text() };
  }

  async stop(): Promise<void> {
    if (this.#running === undefined) return;
    const { child, closed, files } = this.#running;
    child.kill("SIGKILL");
    await closed;
    for (const file of files) rmSync(file, { recursive: true, force: true });
  }
}

const MINIO_VARIABLES = {
  MINIO_ROOT_USER: CREDENTIALS.accessKeyId,
  MINIO_ROOT_PASSWORD: CREDENTIALS.secretAccessKey,
  MINIO_UPDATE: "off",
  MINIO_CALLHOME_ENABLE: "off",
  MINIO_BROWSER: "off",
  // Allows a directory on the root disk, and allocates less memory.
  MINIO_CI_CD: "on",
};

function minioFlags(folder: string, [port]: number[]): string[] {
  return ["server", "--quiet", "--address", `127.0.0.1:${port}`, join(folder, "data")];
}

const SEAWEED_PARTS = ["s3", "master", "volume", "filer"];

function seaweedFlags(folder: string, ports: number[]): string[] {
  const credentials = [
    { accessKey: CREDENTIALS.accessKeyId, secretKey: CREDENTIALS.secretAccessKey },
  ];
  const identities = [{ name: "test", credentials, actions: ["Admin", "Read", "Write", "List"] }];
  writeFileSync(join(folder, "s3.json"), JSON.stringify({ identities }));
  return [
    ...["server", "-s3", `-dir=${folder}`, "-ip=127.0.0.1", "-ip.bind=127.0.0.1"],
    ...SEAWEED_PARTS.flatMap((part, at) => [
      `-${part}.port=${ports[2 * at]}`,
      `-${part}.port.grpc=${ports[2 * at + 1]}`,
    ]),
    ...["s3", "filer"].map((part) => `-${part}.localSocket=${join(folder, `${part}.sock`)}`),
    ...["-s3.config=s3.json", "-s3.port.iceberg=0", "-master.telemetry=false"],
    // Each bucket takes several volumes.
    ...["-volume.max=1000", "-master.volumeSizeLimitMB=64", "-master.peers=none"],
  ];
}
