/**
 * A fake Dynomite node that accepts connections with framing version 1, and uses a table instead of
 * a Redis server. It is written from the protocol description. It closes the connection where
 * Dynomite would, and records input that would crash Dynomite.
 */
import { createServer, type Server, type Socket } from "node:net";
import { onTestFinished } from "vitest";
import { RawClient } from "../differential/raw-client.ts";
import { SessionKey } from "./session-key.ts";

/** A message received from a peer. */
export interface Received {
  readonly type: number;
  readonly sameDc: string;
  readonly args: readonly string[];
}

type Run = (args: readonly string[]) => string;

const HEADER = /\$2014\$ (\d+) (\d+) (\d+) 1 ([01]) \*(\d+) /;

const GOSSIP_SYN = "7";
const RECORD = "[^$|,]+[$][^$|,]+[$]\\d+,\\d+,\\d+,[^$|,]+";
const GOSSIP = new RegExp(`^${RECORD}([|]${RECORD})*$`);

export class FakeCNode {
  /** Requests, without the PINGs and the commands with which a member checks that it serves. */
  readonly received: Received[] = [];
  pings = 0;
  /**
   * The number of probes from peers that are detecting the node type. A probe is an unencrypted
   * PING with ID 0.
   */
  probes = 0;
  /** The gossip texts received. */
  readonly gossip: string[] = [];
  readonly strings = new Map<string, string>();
  readonly hashes = new Map<string, Map<string, string>>();
  readonly sets = new Map<string, Set<string>>();
  /** The commands that closed a connection, and the frames that would have crashed Dynomite. */
  readonly refused: string[] = [];
  readonly deaths: string[] = [];
  /**
   * Overrides the table's answers, for example with the error of a lost backend, or with no answer.
   */
  instead: ((args: readonly string[]) => string | "nothing") | undefined;
  /** The port of a Redis server that runs the commands instead of the table. */
  serverPort: number | undefined;
  /** Resolves when all earlier answers have been sent. */
  #answered: Promise<void> | undefined;
  /** The number of encrypted requests. */
  decrypted = 0;
  readonly #pem: string | undefined;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  /** `pem` is the node's key. Without a key, an encrypted frame counts as a crash. */
  static async listen(port: number, pem?: string, host = "127.0.0.1"): Promise<FakeCNode> {
    const node = new FakeCNode(pem);
    await new Promise<void>((resolve, reject) => {
      node.#server.once("error", reject);
      node.#server.listen(port, host, resolve);
    });
    onTestFinished(() => node.stop());
    return node;
  }

  private constructor(pem: string | undefined) {
    this.#pem = pem;
    this.#server = createServer((socket) => this.#serve(socket));
  }

  get connections(): number {
    return this.#sockets.size;
  }

  async stop(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  #serve(socket: Socket): void {
    let text = "";
    let key: SessionKey | undefined;
    this.#sockets.add(socket);
    socket.setEncoding("latin1");
    socket.on("error", () => {});
    socket.on("close", () => this.#sockets.delete(socket));
    socket.on("data", (chunk: string) => {
      text += chunk;
      for (;;) {
        const header = HEADER.exec(text);
        if (header === null) return;
        const [id, type, flags, sameDc, dataLength] = header.slice(1) as [
          string,
          string,
          string,
          string,
          string,
        ];
        const data = header.index + header[0].length;
        const rest = /^ ?\*(\d+)\r\n/.exec(text.slice(data + Number(dataLength)));
        if (rest === null) return;
        const start = data + Number(dataLength) + rest[0].length;
        if (flags === "1") {
          const end = start + Number(rest[1]);
          if (text.length < end) return;
          const field = text.slice(data, data + Number(dataLength));
          if (this.#pem !== undefined && field !== "d") key = SessionKey.unwrap(this.#pem, field);
          if (key === undefined) this.deaths.push(header[0]);
          const plain = key?.open(text.slice(start, end)) ?? "";
          const args = readRequest(plain, 0)?.args ?? [];
          text = text.slice(end);
          this.decrypted++;
          this.#answer(socket, { id, type: Number(type), sameDc, args }, key);
          if (socket.destroyed) return;
          continue;
        }
        if (type === GOSSIP_SYN) {
          // Dynomite reads the payload now, whether or not it has arrived.
          const payload = text.slice(start, start + Number(rest[1]));
          const isWhole = payload.length === Number(rest[1]);
          if (isWhole && flags === "0" && GOSSIP.test(payload)) this.gossip.push(payload);
          else this.deaths.push(`${header[0]}${payload}`);
        }
        if (type !== "3" && type !== "4") {
          text = text.slice(start + Number(rest[1]));
          continue;
        }
        const request = readRequest(text, start);
        if (request === undefined) return;
        text = text.slice(request.end);
        this.#answer(socket, { id, type: Number(type), sameDc, args: request.args });
        if (socket.destroyed) return;
      }
    });
  }

  #answer(
    socket: Socket,
    { id, ...request }: Received & { readonly id: string },
    key?: SessionKey,
  ): void {
    const { args, sameDc } = request;
    const [name = ""] = args;
    if (name.toLowerCase() !== "ping") {
      if (!args[1]?.includes(":ringlet-probe:")) this.received.push(request);
    } else if (id === "0" && key === undefined) this.probes++;
    else this.pings++;
    const run = this.#commands.get(name.toLowerCase());
    if (run === undefined || args.slice(1, 2).includes("")) {
      this.refused.push(args.join(" "));
      socket.destroy();
      return;
    }
    const answer = (reply: string): void => {
      const payload = key?.seal(reply) ?? reply;
      const head = `   $2014$ ${id} 5 ${key === undefined ? 0 : 1} 1 ${sameDc}`;
      socket.write(`${head} *1 d *${payload.length}\r\n${payload}`, "latin1");
    };
    if (this.serverPort !== undefined) {
      const before = this.#answered ?? Promise.resolve();
      const reply = this.#askServer(this.serverPort, args);
      this.#answered = before.then(async () => answer(await reply));
      return;
    }
    const reply = this.instead?.(args) ?? run(args);
    if (reply !== "nothing") answer(reply);
  }

  async #askServer(port: number, args: readonly string[]): Promise<string> {
    const client = await RawClient.connect({ host: "127.0.0.1", port });
    try {
      return (await client.send([args]))[0]!;
    } catch {
      return "-ERR Storage: Datastore refused connection\r\n";
    } finally {
      client.close();
    }
  }

  #add(key: string, by: number): string {
    const value = Number(this.strings.get(key) ?? "0") + by;
    this.strings.set(key, String(value));
    return `:${value}\r\n`;
  }

  /**
   * Emulates the repair script, which sets a string or field only if it still has the observed
   * value: "v" followed by the value, or "n" for none.
   */
  #repair([
    ,
    script = "",
    ,
    key = "",
    seen = "",
    wanted = "",
    ,
    field = "",
  ]: readonly string[]): string {
    const isField = script.includes("'HGET'");
    const hash = this.hashes.get(key) ?? new Map<string, string>();
    const table = isField ? hash : this.strings;
    const name = isField ? field : key;
    const held = table.get(name);
    if ((held === undefined ? "n" : `v${held}`) !== seen) return ":0\r\n";
    if (isField) this.hashes.set(key, hash);
    if (wanted === "n") table.delete(name);
    else table.set(name, wanted.slice(1));
    return ":1\r\n";
  }

  /** The supported commands, implemented as its Redis server would run them. */
  readonly #commands: ReadonlyMap<string, Run> = new Map<string, Run>([
    ["ping", () => "+PONG\r\n"],
    ["get", ([, key = ""]) => bulk(this.strings.get(key))],
    ["strlen", ([, key = ""]) => `:${(this.strings.get(key) ?? "").length}\r\n`],
    [
      "set",
      ([, key = "", value = ""]) => {
        this.strings.set(key, value);
        return "+OK\r\n";
      },
    ],
    [
      "mset",
      ([, ...pairs]) => {
        for (let i = 0; i < pairs.length; i += 2) this.strings.set(pairs[i]!, pairs[i + 1]!);
        return "+OK\r\n";
      },
    ],
    ["del", ([, ...keys]) => `:${keys.filter((key) => this.strings.delete(key)).length}\r\n`],
    [
      "exists",
      ([, key = ""]) =>
        `:${Number([this.strings, this.hashes, this.sets].some((table) => table.has(key)))}\r\n`,
    ],
    // No key has an expiry time.
    ["persist", () => ":0\r\n"],
    ["incr", ([, key = ""]) => this.#add(key, 1)],
    ["incrby", ([, key = "", by = ""]) => this.#add(key, Number(by))],
    [
      "hset",
      ([, key = "", field = "", value = ""]) => {
        const hash = this.hashes.get(key) ?? new Map<string, string>();
        const isNew = !hash.has(field);
        this.hashes.set(key, hash.set(field, value));
        return isNew ? ":1\r\n" : ":0\r\n";
      },
    ],
    [
      "sadd",
      ([, key = "", ...members]) => {
        const set = this.sets.get(key) ?? new Set<string>();
        const added = members.filter((member) => !set.has(member)).length;
        for (const member of members) set.add(member);
        this.sets.set(key, set);
        return `:${added}\r\n`;
      },
    ],
    ["smembers", ([, key = ""]) => list([...(this.sets.get(key) ?? [])])],
    ["scan", () => `*2\r\n$1\r\n0\r\n${list([...this.strings.keys()])}`],
    [
      "pttl",
      ([, key = ""]) => (this.strings.has(key) || this.hashes.has(key) ? ":-1\r\n" : ":-2\r\n"),
    ],
    // The effects of other scripts are ignored.
    ["eval", (args) => (args[1]?.includes("ARGV[3] ~= '0'") ? this.#repair(args) : ":1\r\n")],
    ["hget", ([, key = "", field = ""]) => bulk(this.hashes.get(key)?.get(field))],
    [
      "hgetall",
      ([, key = ""]) => {
        return list([...(this.hashes.get(key) ?? [])].flat());
      },
    ],
  ]);
}

const bulk = (value: string | undefined): string =>
  value === undefined ? "$-1\r\n" : `$${value.length}\r\n${value}\r\n`;

const list = (items: readonly string[]): string =>
  `*${items.length}\r\n${items.map(bulk).join("")}`;

/** Parses the command at `start`. Returns undefined if it is incomplete. */
function readRequest(text: string, start: number): { args: string[]; end: number } | undefined {
  const count = /^\*(\d+)\r\n/.exec(text.slice(start, start + 32));
  if (count === null) return undefined;
  const args: string[] = [];
  let at = start + count[0].length;
  for (let left = Number(count[1]); left > 0; left--) {
    const length = /^\$(\d+)\r\n/.exec(text.slice(at, at + 32));
    if (length === null) return undefined;
    const from = at + length[0].length;
    at = from + Number(length[1]) + 2;
    if (text.length < at) return undefined;
    args.push(text.slice(from, at - 2));
  }
  return { args, end: at };
}
