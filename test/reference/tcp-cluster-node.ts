/**
 * An independent gossip JSON node that behaves like another engine. It keeps the value with the
 * strictly greater version, periodically sends its whole state to some peers over new connections,
 * and answers Ping and Replicate. It shares no code with src/.
 */
import { createServer, connect as dial, type Server, type Socket } from "node:net";

export interface EngineConfig {
  readonly nodeId: string;
  /** Returns how many of the peers receive each gossip round. Defaults to all. */
  readonly fanout?: (peers: number) => number;
  readonly gossipIntervalMs?: number;
  readonly port?: number;
}

/** A message: its name and its fields, with integers as bigints. */
export type EngineMessage = readonly [string, Readonly<Record<string, string | bigint | boolean>>];

export class TcpClusterNode {
  readonly nodeId: string;
  /** The value and version of each key. */
  readonly entries = new Map<string, readonly [value: bigint, version: bigint]>();
  /** All received messages, in order. */
  readonly received: EngineMessage[] = [];
  readonly #config: EngineConfig;
  readonly #peers: number[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #server: Server;
  #timer: NodeJS.Timeout | undefined;
  #version = 1n;

  private constructor(config: EngineConfig) {
    this.nodeId = config.nodeId;
    this.#config = config;
    this.#server = createServer((socket) => this.#serve(socket));
  }

  static async start(config: EngineConfig): Promise<TcpClusterNode> {
    const node = new TcpClusterNode(config);
    await new Promise<void>((resolve, reject) => {
      node.#server.on("error", reject);
      node.#server.listen(config.port ?? 0, "127.0.0.1", resolve);
    });
    node.#timer = setInterval(() => node.#gossip(), config.gossipIntervalMs ?? 50);
    return node;
  }

  get port(): number {
    return (this.#server.address() as { port: number }).port;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  addPeer(port: number): void {
    this.#peers.push(port);
  }

  set(key: string, value: bigint): void {
    this.setWithVersion(key, value, ++this.#version);
  }

  setWithVersion(key: string, value: bigint, version: bigint): boolean {
    if (version > this.#version) this.#version = version;
    if (version <= (this.entries.get(key)?.[1] ?? 0n)) return false;
    this.entries.set(key, [value, version]);
    return true;
  }

  get(key: string): bigint | undefined {
    return this.entries.get(key)?.[0];
  }

  countOf(name: string): number {
    return this.received.filter(([type]) => type === name).length;
  }

  async shutdown(): Promise<void> {
    clearInterval(this.#timer);
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #serve(socket: Socket): void {
    this.#sockets.add(socket);
    let bytes = Buffer.alloc(0);
    socket.on("error", () => undefined);
    socket.on("close", () => this.#sockets.delete(socket));
    socket.on("data", (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 4 && bytes.length >= 4 + bytes.readUInt32BE(0)) {
        const end = 4 + bytes.readUInt32BE(0);
        const answer = this.#take(read(bytes.toString("utf8", 4, end)));
        if (answer !== undefined) socket.write(frame(answer));
        bytes = bytes.subarray(end);
      }
    });
  }

  #take(message: EngineMessage): string | undefined {
    this.received.push(message);
    const [type, fields] = message;
    switch (type) {
      case "Gossip":
        this.setWithVersion(fields.key as string, fields.value as bigint, fields.version as bigint);
        return undefined;
      case "Ping":
        return `{"Pong":{"sender_id":"${this.nodeId}","seq":${fields.seq}}}`;
      case "Replicate":
        return `{"ReplicateAck":{"follower_id":"${this.nodeId}","index":${fields.index},"success":true}}`;
      default:
        return undefined;
    }
  }

  #gossip(): void {
    if (this.entries.size === 0) return;
    const count = this.#config.fanout?.(this.#peers.length) ?? this.#peers.length;
    const chosen = [...this.#peers].sort(() => Math.random() - 0.5).slice(0, count);
    for (const port of chosen) {
      const socket = dial(port, "127.0.0.1");
      socket.on("error", () => undefined);
      for (const [key, [value, version]] of this.entries) {
        socket.write(
          frame(
            `{"Gossip":{"sender_id":"${this.nodeId}","key":${JSON.stringify(key)},"value":${value},"version":${version}}}`,
          ),
        );
      }
      socket.end();
    }
  }
}

/** Builds a frame: a four-byte big-endian length, followed by the JSON. */
export function frame(body: string): Buffer {
  const bytes = Buffer.from(body);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(bytes.length);
  return Buffer.concat([length, bytes]);
}

/** Parses a message. Its integers have up to 64 bits, but JSON.parse() preserves only 53. */
function read(body: string): EngineMessage {
  const marked = body.replace(/:(\d+)(?=[,}])/g, ':"#$1"');
  const [[type, fields] = ["", {}]] = Object.entries(JSON.parse(marked) as object);
  const values = Object.entries(fields as Record<string, string | boolean>).map(([name, value]) => [
    name,
    String(value).startsWith("#") ? BigInt(String(value).slice(1)) : value,
  ]);
  return [type, Object.fromEntries(values)];
}
