// The stores in which a benchmark can keep a bucket: a directory, or a MinIO on loopback.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { AwsClient } from "aws4fetch";
import { MissingProgramError, type Processes } from "./processes.ts";
import { freePort, untilOpen } from "./servers.ts";

export interface BucketStore {
  urlOf(prefix: string): string;
  /** The environment variables that a node needs. */
  readonly variables: Readonly<Record<string, string>>;
  /** JavaScript that a node preloads, so that it dates its objects one day ahead. */
  readonly advanceOneDay: string;
  stop(): Promise<void>;
}

const MINIO = fileURLToPath(new URL("../minio/bin/minio", import.meta.url));
const CREDENTIALS = { accessKeyId: "ringlet-bench", secretAccessKey: "ringlet-bench-secret" };

export const directoryStore = (folder: string): BucketStore => ({
  urlOf: (prefix) => pathToFileURL(join(folder, prefix)).href,
  variables: {},
  advanceOneDay: "const { now } = Date; Date.now = () => now() + 86_400_000;",
  stop: async () => {},
});

export async function startMinio(processes: Processes, folder: string): Promise<BucketStore> {
  if (!existsSync(MINIO)) {
    throw new MissingProgramError(
      `${MINIO} not found: install conda-forge's minio-server into build/minio, or remove --minio`,
    );
  }
  const { accessKeyId, secretAccessKey } = CREDENTIALS;
  const port = await freePort();
  const endpoint = `http://127.0.0.1:${port}`;
  const env = {
    HOME: folder,
    MINIO_ROOT_USER: accessKeyId,
    MINIO_ROOT_PASSWORD: secretAccessKey,
    MINIO_UPDATE: "off",
    MINIO_CALLHOME_ENABLE: "off",
    MINIO_BROWSER: "off",
    // Allows a directory on the root disk.
    MINIO_CI_CD: "on",
  };
  const flags = ["server", "--quiet", "--address", `127.0.0.1:${port}`, join(folder, "minio")];
  const child = processes.spawn(MINIO, flags, { env, stdio: "ignore" });
  await untilOpen(processes, child, "MinIO", port);
  // The client repeats its request while MinIO is starting.
  const client = new AwsClient({ ...CREDENTIALS, service: "s3", region: "us-east-1" });
  const response = await client.fetch(`${endpoint}/bench`, { method: "PUT" });
  if (!response.ok) throw new Error(`MinIO did not create a bucket: ${await response.text()}`);
  return {
    urlOf: (prefix) => `s3://bench/${prefix}?endpoint=${endpoint}`,
    variables: { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey },
    // A node follows the Date headers of the store, and must sign its requests with the real time.
    advanceOneDay:
      "const { parse } = Date; Date.parse = (text) => parse(text) + (/GMT$/.test(text) ? 86_400_000 : 0);",
    stop: () => processes.end(child),
  };
}
