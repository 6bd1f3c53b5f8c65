// The operations on large values, each with the data that it needs.

import { type Address, array, bulk, CheckingClient, type Word } from "./client.ts";

/** The servers of one system. */
export interface Endpoints {
  readonly client: Address;
  /** Where a subscriber connects, which in a cluster is another server. */
  readonly subscriber: Address;
}

export interface RunningOperation {
  /** Performs the operation once. */
  step(): Promise<void>;
  /** Deletes the data, and disconnects. */
  end(): Promise<void>;
}

export const OPERATIONS = ["SET", "GET", "HSET", "HGET", "RPUSH", "PUBLISH"] as const;
export type Operation = (typeof OPERATIONS)[number];

export const labelOf = (name: Operation): string => (name === "RPUSH" ? "RPUSH and LPOP" : name);
export const isRead = (name: Operation): boolean => name.endsWith("GET");

/** The size of all values together. */
const DATA_BYTES = 20e6;
const [OK, ZERO, ONE] = ["+OK\r\n", ":0\r\n", ":1\r\n"].map((text) => Buffer.from(text)) as [
  Buffer,
  Buffer,
  Buffer,
];

export async function begin(
  name: Operation,
  endpoints: Endpoints,
  value: Buffer,
): Promise<RunningOperation> {
  const client = await CheckingClient.open(endpoints.client);
  if (name === "PUBLISH") return publishing(client, endpoints.subscriber, value);
  const call = (reply: Buffer, ...words: Word[]) => client.call(array(...words), reply);
  const whole = Buffer.concat(bulk(value));
  const count = name === "RPUSH" ? 0 : Math.min(1000, Math.ceil(DATA_BYTES / value.length));
  const keys = Array.from({ length: count }, (_, at) => `large:${at}`);
  for (const key of keys) {
    await (name[0] === "H" ? call(ONE, "HSET", key, "field", value) : call(OK, "SET", key, value));
  }
  const steps = {
    SET: (key: string) => call(OK, "SET", key, value),
    GET: (key: string) => call(whole, "GET", key),
    HSET: (key: string) => call(ZERO, "HSET", key, "field", changed(value)),
    HGET: (key: string) => call(whole, "HGET", key, "field"),
    RPUSH: () => call(ONE, "RPUSH", "large", value).then(() => call(whole, "LPOP", "large")),
  };
  let next = 0;
  return {
    step: () => steps[name](keys[next++ % count]!),
    async end() {
      for (const key of keys) await call(ONE, "DEL", key);
      client.close();
    },
  };
}

/** Changes a value in place, so that a server cannot skip the write of an equal one. */
function changed(value: Buffer): Buffer {
  value[0] = Math.random() * 256;
  return value;
}

async function publishing(
  client: CheckingClient,
  address: Address,
  value: Buffer,
): Promise<RunningOperation> {
  const subscriber = await CheckingClient.open(address);
  const subscribed = [Buffer.from("*3\r\n"), ...bulk("subscribe"), ...bulk("large"), ONE];
  await subscriber.call(array("SUBSCRIBE", "large"), Buffer.concat(subscribed));
  const message = Buffer.concat(array("message", "large", value));
  return {
    async step() {
      // The systems differ in whether they count the subscribers of other servers.
      const published = client.call(array("PUBLISH", "large", value), /^:\d+\r\n$/);
      await Promise.all([subscriber.expect(message), published]);
    },
    async end() {
      client.close();
      subscriber.close();
    },
  };
}
