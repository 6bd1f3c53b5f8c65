/** The data and the clients that tests keep on a ring while they upgrade it. */
import { expect } from "vitest";
import { breadth } from "../../breadth.ts";
import type { ClusterMember } from "../../system/helpers/cluster-harness.ts";
import { until } from "../../system/helpers/until.ts";
import { decodeReply } from "../../unit/store/decode-reply.ts";

/** An expiry time that no test reaches, in ms since the Unix epoch. */
export const FAR = 4_000_000_000_000;

export const ask = async (member: ClusterMember, ...command: string[]) =>
  decodeReply((await member.send(command))[0]!);
export const askLocally = async (member: ClusterMember, ...command: string[]) =>
  decodeReply((await member.sendAtOne(command))[0]!);

async function fieldsAt(member: ClusterMember, key: string): Promise<Map<string, string>> {
  const flat = (await askLocally(member, "HGETALL", key)) as string[];
  return new Map(flat.flatMap((field, i) => (i % 2 === 0 ? [[field, flat[i + 1]!] as const] : [])));
}

/** Writes through every member, and records which writes were acknowledged. */
export class Load {
  readonly #present = new Set<string>();
  readonly #removed = new Set<string>();
  readonly #increments = { acknowledged: 0, sent: 0 };
  readonly #rounds: number[];
  readonly #clients: Promise<void>[];
  #isStopped = false;

  constructor(members: readonly ClusterMember[]) {
    this.#rounds = members.map(() => 0);
    this.#clients = members.map(async (member, at) => {
      for (let number = 0; !this.#isStopped; number++) {
        if (member.runs && (await this.#round(member, `${at}-${number}`))) this.#rounds[at]!++;
        await new Promise((resolve) => setTimeout(resolve, breadth(100, 10)));
      }
    });
  }

  async #round(member: ClusterMember, id: string): Promise<boolean> {
    this.#increments.sent++;
    const replies = await member
      .send(
        ["HSET", "load", id, id, `gone ${id}`, "x"],
        ["HDEL", "load", `gone ${id}`],
        ["INCR", "count:load"],
      )
      .catch(() => []);
    const [added, removed, counted] = replies.map((reply) => reply.startsWith(":"));
    if (added) this.#present.add(id);
    if (added && removed) this.#removed.add(`gone ${id}`);
    if (counted) this.#increments.acknowledged++;
    return added === true && removed === true && counted === true;
  }

  /** Waits until each of the members has acknowledged more writes. */
  async continues(at = [0, 1, 2]): Promise<void> {
    const before = [...this.#rounds];
    await until(() => at.every((index) => this.#rounds[index]! >= before[index]! + 5));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  /** Describes the acknowledged writes that a member's own copy does not reflect. */
  async lossesAt(member: ClusterMember): Promise<string[]> {
    const fields = await fieldsAt(member, "load");
    const count = Number(await askLocally(member, "GET", "count:load"));
    const { acknowledged, sent } = this.#increments;
    return [
      ...[...this.#present].filter((id) => fields.get(id) !== id),
      ...[...this.#removed].filter((id) => fields.has(id)),
      ...(count >= acknowledged && count <= sent ? [] : [`${count} of ${acknowledged} increments`]),
    ];
  }
}

/** Writes hashes with removed fields and expiry times, strings, and a counter with three shares. */
export async function seed(members: readonly ClusterMember[]): Promise<void> {
  const large = Array.from({ length: 3000 }, (_, i) => [`f${i}`, `v${i}`]).flat();
  await members[0]!.send(
    ["HSET", "small", "a", "1", "b", "2", "c", "3"],
    ["HDEL", "small", "b"],
    ["PEXPIREAT", "small", `${FAR}`],
    ["HSET", "large", ...large],
    ["HDEL", "large", "f7", "f8"],
    ["HSET", "emptied", "a", "1"],
    ["HDEL", "emptied", "a"],
    ["HSET", "expired", "a", "1"],
    ["PEXPIRE", "expired", "1"],
    ["SET", "string", "value", "PXAT", `${FAR}`],
  );
  for (const member of members) await member.send(["INCRBY", "count:seed", "10"]);
}

/** Checks the data of seed(), at a quorum. */
export async function expectSeed(member: ClusterMember): Promise<void> {
  const replies = await member.send(
    ["HMGET", "small", "a", "b", "c"],
    ["PEXPIRETIME", "small"],
    ["HLEN", "large"],
    ["HMGET", "large", "f7", "f2999"],
    ["EXISTS", "emptied", "expired"],
    ["GET", "string"],
    ["PEXPIRETIME", "string"],
    ["GET", "count:seed"],
  );
  const wanted = [["1", null, "3"], FAR, 2998, [null, "v2999"], 0, "value", FAR, "30"];
  expect(replies.map((reply) => decodeReply(reply))).toEqual(wanted);
}

const CHINESE = Buffer.from("我喜欢北京").toString("latin1");

/** Writes the data types that seed() omits, a search index and a user. */
export async function seedTypes(member: ClusterMember): Promise<void> {
  const replies = await member.send(
    ["RPUSH", "list", "a", "b"],
    ["SADD", "set", "a"],
    ["ZADD", "zset", "1.5", "a"],
    ["XADD", "stream", "1-1", "field", "value"],
    ["JSON.SET", "json", "$", '{"a":1}'],
    ["FT.CREATE", "index", "PREFIX", "1", "doc:", "SCHEMA", "title", "TEXT"],
    ["HSET", "doc:1", "title", "hello"],
    ["HSET", "doc:2", "title", CHINESE],
    ["ACL", "SETUSER", "app", "on", ">password", "~*", "+@read"],
  );
  expect(replies.filter((reply) => reply.startsWith("-"))).toEqual([]);
}

/** Checks the data of seedTypes(). */
export async function expectTypes(member: ClusterMember): Promise<void> {
  const replies = await member.send(
    ["AUTH", "app", "password"],
    ["LRANGE", "list", "0", "-1"],
    ["SMEMBERS", "set"],
    ["ZSCORE", "zset", "a"],
    ["XLEN", "stream"],
  );
  expect(replies.map((reply) => decodeReply(reply))).toEqual(["OK", ["a", "b"], ["a"], "1.5", 1]);
  expect(await ask(member, "JSON.GET", "json")).toBe('{"a":1}');
  // A member rebuilds its indexes after a restart.
  await expect
    .poll(() => ask(member, "FT.SEARCH", "index", "hello", "NOCONTENT"))
    .toEqual([1, "doc:1"]);
}
