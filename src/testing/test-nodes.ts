/**
 * The nodes of one test file, by address. This module and its imports run outside the runner's
 * sandbox; see nodes-of-file.ts.
 */
import { createRequire } from "node:module";
import type { TestFile } from "./clock.ts";
import { type LoadCommands, TestNode, type TestNodeParts } from "./test-node.ts";

/** Where a client would connect to. */
export interface Address {
  readonly host?: string | null | undefined;
  readonly port?: number | string | null | undefined;
  /** The path of a Unix socket, which replaces the host and the port. */
  readonly path?: string | null | undefined;
}

/** The socket option with which a connection is diverted to a test node. */
const DIVERTED = Symbol.for("ringlet.testing.diverted");

const DEFAULT_PORT = 6379;
const LOOPBACK = /^(?:localhost|127\.0\.0\.1|::1|\[::1\])$/;

export class TestNodes {
  readonly #nodes = new Map<string, TestNode>();
  readonly #parts: Pick<TestNodeParts, "file" | "loadCommands">;

  constructor(file: TestFile, loadCommands: LoadCommands) {
    this.#parts = { file, loadCommands };
  }

  /** Returns the node at an address, and starts it if necessary. A cluster has a node of its own. */
  at({ host, port, path }: Address, clusterEnabled = false, isSentinel = false): TestNode {
    const address = {
      host: (host || "localhost").toLowerCase().replace(LOOPBACK, "localhost"),
      port: Number(port) || DEFAULT_PORT,
    };
    const key = `${clusterEnabled} ${path || `${address.host}:${address.port}`}`;
    const node =
      this.#nodes.get(key) ?? new TestNode({ ...this.#parts, address, clusterEnabled, isSentinel });
    this.#nodes.set(key, node);
    return node;
  }

  /** Returns the node that Sentinel clients reach with a master name. */
  ofSentinel(name: string | undefined): TestNode {
    return this.at({ path: `sentinel ${name}` }, false, true);
  }

  /** Deletes the keys of all nodes. */
  reset(): void {
    for (const node of this.#nodes.values()) node.run("reset()", [["FLUSHALL"]]);
  }

  /**
   * Returns options that make net.connect() and tls.connect() return a connection to the node that
   * `choose` returns. node-redis has no other way to accept a socket. Calls without these options
   * are not affected.
   */
  diverted(choose: (address: Address) => TestNode): object {
    const require = createRequire(process.execPath);
    divert(require("node:net"), "connect");
    divert(require("node:net"), "createConnection");
    divert(require("node:tls"), "connect");
    return { [DIVERTED]: choose };
  }

  /** Returns the part of a client's socket options that came from diverted(), if any. */
  diversionOf(this: void, socket: object | undefined): object | undefined {
    return socket && DIVERTED in socket ? { [DIVERTED]: socket[DIVERTED] } : undefined;
  }
}

type Connect = (...args: unknown[]) => unknown;

function divert(module: Record<string, Connect>, name: string): void {
  const original = module[name]!;
  if (DIVERTED in original) return;
  function connect(this: unknown, ...args: unknown[]): unknown {
    const options = args[0] as Address & { [DIVERTED]?: (address: Address) => TestNode };
    return options?.[DIVERTED]?.(options).socket() ?? original.apply(this, args);
  }
  module[name] = Object.assign(connect, { [DIVERTED]: true });
}
