// Clients that download pipelines of binary values of some megabytes, and that upload smaller values
// and read them back. Every byte is compared.
import type { Redis } from "ioredis";
import { randomBytes, unfriendlyBytes, unfriendlySize } from "../../unfriendly-data.ts";
import { type Connections, threeTimes } from "./connections.ts";

export const LARGE_KEYS = ["large:0", "large:1", "large:2"];
const [MIN_LARGE_BYTES, MAX_LARGE_BYTES] = [1_000_000, 5_000_000];
/** At this rate, a member is usually in the middle of a reply when a fault begins. */
const DOWNLOAD_BYTES_PER_MS = 3000;
const [MIN_UPLOAD_BYTES, MAX_UPLOAD_BYTES] = [30_000, 600_000];
const UPLOAD_PAUSE_MS = 500;
/** An uploaded value begins with its number, in this many digits. */
const NUMBER_BYTES = 8;

export async function startDownloads(connections: Connections, seed: number): Promise<void> {
  const values = LARGE_KEYS.map((key, index) => {
    const size = unfriendlySize(`${seed}:${key}`, MIN_LARGE_BYTES, MAX_LARGE_BYTES);
    return (index === 0 ? unfriendlyBytes : randomBytes)(`${seed}:${key}`, size);
  });
  const writer = await connections.open("balancer");
  for (const [index, key] of LARGE_KEYS.entries()) await writer.set(key, values[index]!);

  await threeTimes(async (index) => {
    const name = `download ${index + 1}`;
    const client = connections.register(name, "balancer", { hasLargeReplies: true });
    const redis = await connections.open("balancer", client.sessions);
    readSlowly(redis);
    redis.on("connect", () => readSlowly(redis));
    // These loops share the connection, so it always has a pipeline.
    for (const [at, key] of LARGE_KEYS.entries()) {
      connections.repeat(client, 50, async () => {
        compare(connections, `${name}: ${key}`, await redis.getBuffer(key), values[at]!);
      });
    }
  });
}

function readSlowly({ stream }: Redis): void {
  stream.on("data", (bytes) => {
    stream.pause();
    setTimeout(() => stream.resume(), bytes.length / DOWNLOAD_BYTES_PER_MS);
  });
}

/** The uploads also saturate a slow link between members. */
export async function startUploads(connections: Connections, prefix: string): Promise<void> {
  await threeTimes(async (member) => {
    const client = connections.register("upload", member, { hasLargeReplies: true });
    const redis = await connections.open(member, client.sessions);
    const contentOf = (n: number) => {
      const seed = `${prefix}:${member}:${n}`;
      const value = unfriendlyBytes(seed, unfriendlySize(seed, MIN_UPLOAD_BYTES, MAX_UPLOAD_BYTES));
      value.write(`${n}`.padStart(NUMBER_BYTES));
      return value;
    };
    // In a ring, the keys have different executors.
    const keys = [0, 1, 2].map((index) => `${prefix}:upload:${member}:${index}`);
    connections.repeat(client, UPLOAD_PAUSE_MS, async (n) => {
      const key = keys[n % keys.length]!;
      await redis.set(key, contentOf(n), "EX", 120);
      const value = await redis.getBuffer(key);
      // The registers check whether a value is the latest. Here, any uploaded value is right.
      const written = Number(value?.toString("latin1", 0, NUMBER_BYTES));
      compare(
        connections,
        key,
        value,
        contentOf(written % keys.length === n % keys.length ? written : n),
      );
    });
  });
}

export function compare(
  { history }: Connections,
  what: string,
  actual: Buffer | null,
  expected: Buffer,
): void {
  if (actual?.equals(expected)) return;
  const offset = expected.findIndex((byte, at) => byte !== actual?.[at]);
  history.wrongBytes.push(
    `${what} has ${actual?.length ?? "no"} bytes of ${expected.length}, and differs at offset ${offset}`,
  );
}
