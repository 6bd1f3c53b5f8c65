// Implements `ringlet snapshot export dump.rdb`. Reads all keys of a node or cluster over a client
// connection, and writes a file that Redis and Valkey can load.

import { fromLatin1 } from "../../base/latin1.ts";
import { stringOf } from "../../codec/resp-value.ts";
import { Verification } from "../../digest/verification.ts";
import { KnownKeys } from "../../native-snapshot/commands/known-keys.ts";
import {
  bytesOf,
  errorOf,
  itemsOf,
  numberOf,
} from "../../native-snapshot/commands/reply-values.ts";
import { FUNCTIONS_VERSION } from "../../rdb/functions.ts";
import { type OpenPayload, openPayload } from "../../rdb/payload.ts";
import { RdbError } from "../../rdb/rdb-error.ts";
import { encodeSearchCommand, SEARCH_FIELD } from "../../rdb/search-commands.ts";
import { FIRST_OF_VALKEY } from "../../rdb/value-types.ts";
import { laterTurn } from "../../runtime/web/turns.ts";
import { MAX_DATABASES } from "../../store/kernel/kernel.ts";
import { type Census, censusBefore, isStill } from "./census.ts";
import { type CensusOptions, checkCensus } from "./census-check.ts";
import { ExportAtNode, NotWrittenAtNode, type SavedFile } from "./export-at-node.ts";
import type { ReadableFile, WritableFile } from "./files.ts";
import { countFlags, flagsOfKeys } from "./flag-count.ts";
import { type ExportTarget, forServer } from "./for-server.ts";
import { KeyTally } from "./key-tally.ts";
import type { NodeConnection, Shards } from "./node-connection.ts";
import { readOwners } from "./owners.ts";
import type { PartOfKey } from "./part-reader.ts";
import { PartWriter } from "./part-writer.ts";
import { RdbWriter, WRITE_BYTES } from "./rdb-writer.ts";
import { readIndexes } from "./search-indexes.ts";
import { StrayKeys } from "./stray-keys.ts";
import { unknownFormat } from "./streamed-dump.ts";
import { type DumpedKey, hasExpiry, partsOf, ValueReader } from "./value-reader.ts";
import { WrittenCheck } from "./written-check.ts";

const SCAN_COUNT = 2000;
/** The interval at which an export with `stopsAtChange` asks the node for changes. */
const CHANGE_CHECK_MS = 200;
/**
 * Matches the errors of a backend before Redis 7, of a runtime without Lua, and of a ticket that
 * may only read keys.
 */
const NO_FUNCTIONS = /^NOPERM |^ERR (unknown command|this node runs no scripts)/;
/** The last RDB version that both Redis and Valkey load. */
const LAST_SHARED_VERSION = 11;

export interface ExportOptions {
  /** rdb.wasm */
  readonly module: WebAssembly.Module;
  /** Whether to leave out the functions. */
  readonly skipsFunctions?: boolean;
  /** Whether the node is known to have no search indexes, so that it need not be asked. */
  readonly skipsIndexes?: boolean;
  /**
   * Whether the export fails if the client may not read a definition. Otherwise the summary says
   * what is missing.
   */
  readonly needsDefinitions?: boolean;
  /** Rejects to cancel the export. Runs before and after the keys are read, in database 0. */
  readonly check?: (node: NodeConnection) => Promise<void>;
  /** Whether to reject with KeysChanged as soon as the file would not be a point in time. */
  readonly stopsAtChange?: boolean;
  /** Auxiliary fields for the start of the file. */
  readonly fields?: Readonly<Record<string, string>>;
  /** The databases that are not read over the connection. `write` resolves to their key count. */
  readonly direct?:
    | {
        readonly databases: readonly number[];
        write(writer: RdbWriter, tally: KeyTally): Promise<number>;
        readonly expiryOf: CensusOptions["expiryOf"];
      }
    | undefined;
}

/** A key has changed during an export with `stopsAtChange`. */
class KeysChanged extends Error {}

/**
 * Exports to a file and resolves to a summary line. `target` is the server that will load the file.
 * Without one, values keep the node's encoding. Rejects with RdbError or NoAnswerError, in which
 * case no file is created.
 *
 * The keys are read in pages, which needs no disk space on the node, and gives a point in time as
 * long as no key changes. At the first change, a node that can write such a file is asked to do so.
 */
export async function exportRdb(
  node: NodeConnection,
  openFile: () => WritableFile,
  target: ExportTarget | undefined,
  options: ExportOptions,
): Promise<string> {
  const nodes = node.shards?.nodes ?? [node];
  let file = openFile();
  const watches = nodes.map((each) => each.limitSilence());
  const inPages = async (stopsAtChange: boolean) =>
    describeSaved(await saveKeys(nodes, file, target, "exporting", { ...options, stopsAtChange }));
  try {
    const atNode = new ExportAtNode(node, target, options.skipsFunctions);
    let obstacle = await atNode.findObstacle();
    const saved = await inPages(obstacle === undefined)
      .catch((error: unknown) => {
        if (!(error instanceof KeysChanged)) throw error;
        file = openFile();
        return atNode.download(file, options.module);
      })
      .catch((error: unknown) => {
        if (!(error instanceof NotWrittenAtNode)) throw error;
        obstacle = error.message;
        file = openFile();
        return inPages(false);
      });
    // The file is complete by now, so the export succeeds even if the node does not answer.
    const flags = await countFlags(node).catch(() => 0);
    return [
      summaryOf(saved, (node.shards ?? node).at, file.path, target),
      saved.verified,
      momentNote(saved, obstacle),
      flags === 0 ? "" : `; an RDB file cannot store ${flagsOfKeys(flags)}`,
    ].join("");
  } finally {
    file.abandon();
    for (const end of watches) end();
  }
}

function momentNote({ isPointInTime }: SavedFile, obstacle: string | undefined): string {
  if (isPointInTime) return "";
  return `; the file is not a point in time, and can have a part of a transaction (${obstacle ?? "it has ring databases"}). To avoid that, pause writes during the export`;
}

export function describeSaved(saved: Awaited<ReturnType<typeof saveKeys>>): SavedFile {
  const { verification, countNote, ...rest } = saved;
  return { ...rest, verified: verification.note + countNote };
}

function summaryOf(
  { keys, size, version, notes, warning, hasFilters }: SavedFile,
  at: string,
  path: string,
  target: ExportTarget | undefined,
): string {
  let line = `exported ${keys} ${keys === 1 ? "key" : "keys"} from ${at} to ${path} (${size} bytes)${notes}`;
  if (!/\.rdb$/i.test(path)) line += "; it is an RDB file";
  if (warning !== "") line += `; warning: ${warning}`;
  if (target === undefined && hasFilters) {
    return version >= FIRST_OF_VALKEY
      ? `${line}; only Ringlet loads it: for Redis 8, export with --target redis`
      : `${line}; it has Bloom filters, which only Ringlet and Redis 8 load`;
  }
  if (target !== undefined || version <= LAST_SHARED_VERSION) return line;
  return version >= FIRST_OF_VALKEY
    ? `${line}; only Ringlet and Valkey 9 or later load it: for Redis, export with --target redis`
    : `${line}; only Ringlet and Redis load it: for Valkey, export with --target valkey`;
}

/**
 * Writes the keys of all nodes to an RDB file, with the functions of the first. The indexes are
 * those of the first node too, or those of all shards of Durable Objects. `step` labels the
 * progress.
 */
export async function saveKeys(
  nodes: readonly NodeConnection[],
  file: WritableFile,
  target: ExportTarget | undefined,
  step: string,
  options: ExportOptions,
): Promise<
  Omit<SavedFile, "verified"> & {
    readonly verification: Verification;
    /** The part of a summary that says why the number of keys is not verified. */
    readonly countNote: string;
  }
> {
  try {
    const writer = new RdbWriter(file, options.module);
    for (const [name, value] of Object.entries(options.fields ?? {})) {
      writer.auxiliary(name, fromLatin1(value));
    }
    writer.beginDigests();
    const first = nodes[0]!;
    const running = new Export(writer, target, options, first.shards);
    const shards = await countShards(first);
    const startedAt = performance.now();
    await running.saveFunctions(first);
    await running.check(first);
    for (const node of first.shards?.nodes ?? [first]) await running.saveIndexes(node);
    const check = new WrittenCheck(writer, file, options.module);
    const keys = await running.run(nodes, step, check);
    const isPointInTime = await running.isPointInTime();
    if (!isPointInTime && options.stopsAtChange) throw new KeysChanged();
    if (shards > 0) await countShards(first, shards);
    await requireCompleteReplicas(first, startedAt);
    await running.check(first);
    const isCounted = writer.hasDigests || (keys === 0 && !(await first.hasBackend()));
    const countNote = isCounted ? await running.checkCounts() : "";
    writer.endDigests(keys);
    const verification = await writer.finishChecked((written) =>
      writer.hasDigests ? requireIntact(written, first, check) : unverified(first, keys),
    );
    return {
      verification,
      countNote,
      keys,
      size: writer.size,
      version: writer.version,
      notes: running.notes,
      warning: writer.misread.warning,
      hasFilters: writer.hasFilters,
      isPointInTime,
    };
  } finally {
    file.abandon();
  }
}

/** Rejects with VERIFICATION_FAILED unless a file has the keys that its digests describe. */
async function requireIntact(
  file: ReadableFile,
  { progress }: NodeConnection,
  check: WrittenCheck,
): Promise<Verification> {
  const verification = await check.finish(file, (position) =>
    progress.count("checking the file", position, file.size, "bytes"),
  );
  if (!verification.hasFailed) return verification;
  const what = "the written file does not equal the data that was read";
  const advice =
    "The file was discarded, and an earlier file is unchanged. Try again, and report the fault if it remains";
  const { code, message } = verification.error(what, advice);
  throw new RdbError(code, message);
}

async function unverified(node: NodeConnection, keys: number): Promise<Verification> {
  const verification = new Verification();
  verification.skip((await node.hasBackend()) ? "backend" : "no digest", keys);
  return verification;
}

/** Rejects if reads may have missed keys since `startedAt`, in ms of performance.now(). */
async function requireCompleteReplicas(node: NodeConnection, startedAt: number): Promise<void> {
  const age = await node.probe("RINGLET", "INCOMPLETE");
  if (age.type !== "integer" || numberOf(age) > performance.now() - startedAt) return;
  throw new RdbError(
    "RDB_REFUSED",
    "all reachable replicas of some keys lack writes that they could not store, so the file could be incomplete; nothing was written. Start the members that are down, or give a full member more memory or disk space, and run the command again",
  );
}

/** Rejects during a split, or if the number is not `expected`, because a scan could miss keys. */
async function countShards(node: NodeConnection, expected?: number): Promise<number> {
  const owners = await readOwners(node);
  const shards = owners?.groups.filter(({ isStrict }) => isStrict).length ?? 0;
  if (shards === (expected ?? shards) && !(shards > 0 && owners!.isMoving)) return shards;
  throw new RdbError(
    "RDB_REFUSED",
    "a split is moving keys between shards; nothing was written. Run the command again when it has finished",
  );
}

/** A node, with its counts before the export and those of its keys in the file. */
interface Source {
  readonly node: NodeConnection;
  readonly census: Census;
  readonly tally: KeyTally;
}

class Export {
  readonly #writer: RdbWriter;
  readonly #parts: PartWriter;
  readonly #target: ExportTarget | undefined;
  readonly #options: ExportOptions;
  readonly #strays: StrayKeys | undefined;
  /** SCAN may return a key twice, and a server refuses to load a file with duplicate keys. */
  readonly #known = new KnownKeys(Math.floor(Math.random() * 2 ** 32));
  readonly #omissions = new Set<string>();
  #keys = 0;
  /** The number of keys when the export began. */
  #expectedKeys = 0;
  #sources: readonly Source[] = [];

  constructor(
    writer: RdbWriter,
    target: ExportTarget | undefined,
    options: ExportOptions,
    shards: Shards | undefined,
  ) {
    this.#target = target;
    this.#writer = writer;
    this.#parts = new PartWriter(writer, target);
    this.#options = options;
    this.#strays = shards && new StrayKeys(shards);
  }

  get notes(): string {
    return [...this.#omissions].join("") + (this.#strays?.note ?? "");
  }

  async check(node: NodeConnection): Promise<void> {
    if (this.#options.check === undefined) return;
    await node.require("SELECT", 0);
    await this.#options.check(node);
  }

  async saveFunctions(node: NodeConnection): Promise<void> {
    if (this.#options.skipsFunctions) {
      this.#omissions.add(", without functions (--skip-functions)");
      return;
    }
    const functions = await node.allowing(NO_FUNCTIONS, "FUNCTION", "DUMP");
    if (errorOf(functions)?.startsWith("NOPERM")) {
      // If the keys are forbidden too, --skip-functions would not help.
      await node.require("SCAN", 0, "COUNT", 1);
      this.#omit("functions", "FUNCTION DUMP", ", or add --skip-functions");
    }
    if (functions.type === "bulk") {
      const { body } = this.#open(functions.bytes);
      if (body.length > 0) this.#writer.parts(body, FUNCTIONS_VERSION);
    }
  }

  async saveIndexes(node: NodeConnection): Promise<void> {
    if (this.#options.skipsIndexes) return;
    for (
      let database = 0;
      database < MAX_DATABASES && (await node.trySelect(database));
      database++
    ) {
      const commands = await readIndexes(node, database);
      if (commands === undefined) this.#omit("search indexes", "FT._DUMP");
      for (const command of commands ?? []) {
        this.#writer.auxiliary(SEARCH_FIELD, encodeSearchCommand(command));
      }
    }
  }

  /** Handles definitions that the client may not read. */
  #omit(definitions: string, command: string, alternative = ""): void {
    if (this.#options.needsDefinitions) {
      throw new RdbError(
        "RDB_REFUSED",
        `the ticket or user may not run ${command}, so the backup would lack the ${definitions}; nothing was written. Use the password, a ticket with "admin": true or a user with that permission${alternative}`,
      );
    }
    this.#omissions.add(`, without ${definitions}: ${command} is not permitted`);
  }

  async run(nodes: readonly NodeConnection[], step: string, check: WrittenCheck): Promise<number> {
    this.#sources = await Promise.all(nodes.map((node) => this.#count(node)));
    const batches = this.#batches();
    for (let batch = await batches.next(); !batch.done;) {
      // The next request is sent first, so that the node works while this batch is saved.
      const next = batches.next();
      next.catch(() => {});
      await laterTurn();
      const { database, values, tally } = batch.value;
      for (const value of values) {
        const saving = this.#save(database, value, tally);
        if (saving !== undefined) await saving;
      }
      nodes[0]!.progress.count(step, this.#keys, this.#expectedKeys, "keys");
      await check.during(next);
      batch = await next;
    }
    const direct = await this.#options.direct?.write(this.#writer, this.#sources[0]!.tally);
    return this.#keys + (direct ?? 0);
  }

  /** Must follow run(). */
  async isPointInTime(): Promise<boolean> {
    if (this.#keys === 0 && this.#options.direct !== undefined) return true;
    const stills = this.#sources.map(({ node, census }) => isStill(node, census));
    return (await Promise.all(stills)).every(Boolean);
  }

  /** Must follow run(). Resolves and rejects like checkCensus(). */
  async checkCounts(): Promise<string> {
    if (this.#strays?.note) return "; the number of keys is not verified";
    const { expiryOf } = this.#options.direct ?? {};
    const notes = await Promise.all(
      this.#sources.map(({ node, census, tally }) =>
        checkCensus(node, census, tally, { expiryOf }),
      ),
    );
    const at = notes.findIndex((note) => note !== "");
    return at < 0 ? "" : notes[at] + (notes.length > 1 ? ` (shard ${at})` : "");
  }

  async *#batches() {
    let checkAt = 0;
    for (const [index, { node, census, tally }] of this.#sources.entries()) {
      const reader = new ValueReader(node, this.#target);
      for (const database of census.databases.keys()) {
        if (this.#options.direct?.databases.includes(database)) continue;
        await node.require("SELECT", database);
        const scan = (cursor: string) => node.require("SCAN", cursor, "COUNT", SCAN_COUNT);
        for (let page: ReturnType<typeof scan> | undefined = scan("0"); page !== undefined;) {
          const [next, found] = itemsOf(await page);
          if (this.#options.stopsAtChange && performance.now() >= checkAt) {
            if (!(await isStill(node, census))) throw new KeysChanged();
            checkAt = performance.now() + CHANGE_CHECK_MS;
          }
          page = stringOf(next) === "0" ? undefined : scan(stringOf(next));
          page?.catch(() => {});
          const listed = itemsOf(found).map(bytesOf);
          const wanted = (await this.#strays?.filter(index, database, listed)) ?? listed;
          const keys = wanted.filter((key) => this.#known.add(database, key));
          for await (const values of reader.read(keys)) yield { database, values, tally };
        }
      }
    }
  }

  async #count(node: NodeConnection): Promise<Source> {
    const census = await censusBefore(node);
    for (const { size } of census.databases.values()) this.#expectedKeys += size;
    return { node, census, tally: new KeyTally(census) };
  }

  /** Returns a promise if the value is written in several steps. */
  #save(
    database: number,
    value: DumpedKey | PartOfKey,
    tally: KeyTally,
  ): Promise<void> | undefined {
    if ("part" in value) {
      if (this.#parts.add(database, value, tally)) this.#keys++;
      return undefined;
    }
    const { key } = value;
    const target = this.#target;
    this.#keys++;
    if (tally.add(database, key.length, hasExpiry(value))) tally.sample(key, partsOf(value).expiry);
    if ("item" in value && this.#writer.dumped(database, key, value.item, !target, value.hasDigest))
      return undefined;
    const { expiry, payload, digest } = partsOf(value);
    const dumped = "body" in payload ? payload : this.#open(payload);
    const converted = target ? forServer(target, key, dumped) : dumped;
    const addDigest = () => this.#writer.digest(database, key, expiry, digest);
    if (converted.body.length > WRITE_BYTES)
      return this.#writer.largeKey(database, key, expiry, converted).then(addDigest);
    this.#writer.key(database, key, expiry, converted);
    addDigest();
    return undefined;
  }

  /** Unwraps a DUMP payload. Throws RdbError RDB_UNKNOWN if the format is not supported. */
  #open(bytes: Uint8Array): OpenPayload {
    const payload = openPayload(bytes);
    if (payload === undefined) throw unknownFormat();
    return payload;
  }
}
