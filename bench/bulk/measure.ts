// Measures each way to move a database into or out of a server, in seconds of wall time.

import { once } from "node:events";
import { copyFileSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { Mode } from "../options.ts";
import type { Processes } from "../processes.ts";
import { withRing } from "../ring-servers.ts";
import { ask, type Server, startRedis, startRinglet, untilReply } from "../servers.ts";
import { STRICT_RACKS } from "../strict-members.ts";
import { type Indexed, indexedKeys, mixedKeys, sendAll } from "./data.ts";

const CLI = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));
const QUIET = ["--log-level", "error"];
const POLL_MS = 20;

async function timed<T>(work: () => Promise<T>): Promise<[seconds: number, result: T]> {
  const began = performance.now();
  const result = await work();
  return [(performance.now() - began) / 1000, result];
}

export interface Pair {
  readonly valkey: number;
  readonly ringlet: number;
}

/** The files of one data set, in a temporary folder, and the measurements on them. */
export class BulkRun {
  readonly #processes: Processes;
  readonly #valkey: string;
  readonly #root: string;
  /** The folder with Valkey's dump.rdb and its append-only files. */
  readonly #source: string;
  #digest = "";

  constructor(processes: Processes, valkey: string, root: string) {
    this.#processes = processes;
    this.#valkey = valkey;
    this.#root = root;
    this.#source = this.#newFolder();
  }

  get dump(): string {
    return join(this.#source, "dump.rdb");
  }

  /** Writes the files. The append-only file has every command, because it is never rewritten. */
  async generate(keys: number, withLog: boolean): Promise<void> {
    const log = ["--appendonly", withLog ? "yes" : "no", "--auto-aof-rewrite-percentage", "0"];
    const server = await this.#startValkey(this.#source, ...log);
    await sendAll(server.port, mixedKeys(keys));
    await untilReply(server, "SAVE", /^\+OK/);
    this.#digest = await ask(server.port, "DEBUG DIGEST");
    await server.stop();
  }

  /** Measures the start on the RDB file, and then SAVE. */
  async startAndSave(): Promise<{ start: Pair; save: Pair }> {
    const measure = async (start: (dir: string) => Promise<Server>) => {
      const dir = this.#newFolder();
      copyFileSync(this.dump, join(dir, "dump.rdb"));
      const [started, server] = await timed(() => start(dir));
      const [saved] = await timed(() => untilReply(server, "SAVE", /^\+OK/));
      await server.stop();
      return { started, saved, dir };
    };
    const valkey = await measure((dir) => this.#startValkey(dir));
    const ringlet = await measure((dir) => this.#startRinglet("--dir", dir));
    await this.#verify(ringlet.dir);
    return {
      start: { valkey: valkey.started, ringlet: ringlet.started },
      save: { valkey: valkey.saved, ringlet: ringlet.saved },
    };
  }

  async replay(): Promise<Pair> {
    const flags = ["--dir", this.#source, "--appendonly", "yes"];
    const [valkey, first] = await timed(() => this.#startValkey(this.#source, ...flags));
    await first.stop();
    const [ringlet, second] = await timed(() => this.#startRinglet(...flags));
    await second.stop();
    return { valkey, ringlet };
  }

  async firstCopy(): Promise<Pair> {
    const primary = await this.#startValkey(this.#source, "--repl-diskless-sync-delay", "0");
    const measure = async (replica: Server) => {
      const [seconds] = await timed(async () => {
        await untilReply(replica, `REPLICAOF 127.0.0.1 ${primary.port}`, /^\+OK/);
        await untilReply(replica, "INFO replication", /master_link_status:up/);
      });
      await replica.stop();
      return seconds;
    };
    const valkey = await measure(await this.#startValkey(this.#newFolder()));
    const ringlet = await measure(await this.#startRinglet());
    await primary.stop();
    return { valkey, ringlet };
  }

  /**
   * Measures `ringlet snapshot import` into empty nodes, the export, and the import of that export.
   * Only the last import is verified, because Valkey's file has no digests.
   */
  async importAndExport(mode: Mode): Promise<Record<"imported" | "exported" | "restored", number>> {
    const dir = this.#newFolder();
    const own = join(dir, "dump.rdb");
    const seconds = await this.#withEmptyNodes(mode, async (node) => ({
      imported: await this.#snapshot("import", this.dump, node),
      exported: await this.#snapshot("export", own, node),
    }));
    const restored = await this.#withEmptyNodes(mode, (node) =>
      this.#snapshot("import", own, node),
    );
    await this.#verify(dir);
    return { ...seconds, restored };
  }

  async #withEmptyNodes<T>(mode: Mode, work: (first: Server) => Promise<T>): Promise<T> {
    if (mode === "standalone") {
      const node = await this.#startRinglet();
      return work(node).finally(() => node.stop());
    }
    const dir = this.#newFolder();
    const shape = {
      racks: STRICT_RACKS,
      level: "dc_quorum",
      flags: mode === "strict" ? ["--strict", "all"] : [],
      dataOf: (node: number) => join(dir, `data-${node}`),
    };
    const result = await withRing(this.#processes, shape, ([node]) => work(node!));
    rmSync(dir, { recursive: true });
    return result;
  }

  /** Measures the time from a restart until the index has all documents and answers a query. */
  async restartWith(index: Indexed): Promise<number> {
    const node = await this.#startRinglet();
    const query = ["FT.SEARCH", "index", ...index.query, "NOCONTENT"];
    const untilAnswered = async () => {
      const isComplete = (info: string) => info.includes(`num_docs\r\n:${index.documents}\r\n`);
      while (!isComplete(await sendAll(node.port, [["FT.INFO", "index"]]))) await sleep(POLL_MS);
      const reply = await sendAll(node.port, [query]);
      if (!reply.includes(`\r\n:${index.expected}\r\n`)) throw new Error(`the query got ${reply}`);
    };
    await sendAll(node.port, indexedKeys(index));
    await untilAnswered();
    await node.stop();
    const [seconds] = await timed(() => node.startAgain().then(untilAnswered));
    await node.stop();
    return seconds;
  }

  async #snapshot(action: string, file: string, { port }: Server): Promise<number> {
    const args = [CLI, "snapshot", action, file, "--node", `127.0.0.1:${port}`];
    const [seconds, [code]] = await timed(() =>
      once(this.#processes.spawn(process.execPath, args, { stdio: "ignore" }), "exit"),
    );
    if (code !== 0) throw new Error(`ringlet snapshot ${action} has exited with ${code}`);
    return seconds;
  }

  /** Throws unless Valkey finds the original data in the folder's dump.rdb. Deletes the folder. */
  async #verify(dir: string): Promise<void> {
    const server = await this.#startValkey(dir);
    const digest = await ask(server.port, "DEBUG DIGEST");
    await server.stop();
    rmSync(dir, { recursive: true });
    if (digest !== this.#digest) throw new Error("the data has changed in a round trip");
  }

  #newFolder(): string {
    return mkdtempSync(join(this.#root, "server-"));
  }

  #startValkey(dir: string, ...flags: string[]): Promise<Server> {
    const debug = ["--enable-debug-command", "local"];
    return startRedis(this.#processes, this.#valkey, ["--dir", dir, ...debug, ...flags]);
  }

  #startRinglet(...flags: string[]) {
    const data = ["--data", this.#newFolder()];
    return startRinglet(this.#processes, "Ringlet", [...data, ...QUIET, ...flags]);
  }
}
