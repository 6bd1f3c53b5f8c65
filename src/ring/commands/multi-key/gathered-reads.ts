/**
 * Runs read-only commands whose keys have different owners, such as SUNION, PFCOUNT and SORT with
 * patterns. The client's member fetches each input at the client's read level, copies it to the
 * staging index, and runs the ordinary command on the copies.
 *
 * Memory is bounded in two tiers. Any number of commands may gather small inputs concurrently. A
 * command with larger inputs starts again, and only one such command runs at a time.
 */
import { RingletError } from "../../../base/errors.ts";
import { fromLatin1, latin1 } from "../../../base/latin1.ts";
import { partsOf } from "../../../cluster/command-keys.ts";
import { concat } from "../../../codec/concat.ts";
import { expandPattern, patternIndexes } from "../../../commands/generic/sort-patterns.ts";
import { contentOf, isError, isNull } from "../../../engine/encoded-replies.ts";
import { CommandError } from "../../../store/command.ts";
import { POLICIES } from "../../../store/kernel/kernel.ts";
import { keyIndexes } from "../../../store/key-indexes.ts";
import type { Computation } from "../../../store/slices/computation.ts";
import type { Slicer } from "../../../store/slices/slicer.ts";
import type { KeyspaceCommand } from "../local-commands.ts";
import type { RequestOptions } from "../requests/execute-request.ts";
import type { ReplicaCommand } from "../requests/own-copy.ts";
import type { RingContext } from "../ring-context.ts";
import { elementsIn, inputsCommand, inputsRequest, loadInputs } from "./gathered-inputs.ts";

/** The maximum size of a command's inputs. An element counts 4 bytes more, and a score 12 bytes. */
const MAX_GATHERED_BYTES = 64 * 1024 * 1024;
/** The maximum size of inputs that are gathered without waiting for other commands. */
const SMALL_BYTES = 1024 * 1024;
/** The maximum number of keys in one request to a replica. */
const BATCH_KEYS = 1000;
/** The memory that is counted for the name of each key, in addition to its length. */
const KEY_BYTES = 16;

export interface GatheredReadsParts {
  readonly context: RingContext;
  readonly slicer: Slicer;
  /** Runs a command on the replicas of its keys. */
  run(command: ReplicaCommand): Promise<Uint8Array>;
}

export class GatheredReads {
  readonly #parts: GatheredReadsParts;
  /** Settles when all earlier commands with large inputs have finished. */
  #large: Promise<unknown> = Promise.resolve();
  #count = 0;

  constructor(parts: GatheredReadsParts) {
    this.#parts = parts;
  }

  /** Runs a read-only command. Rejects with RingletError, CommandError or OutOfMemory. */
  read(
    found: KeyspaceCommand,
    args: readonly Uint8Array[],
    options: RequestOptions,
  ): Promise<Uint8Array> {
    return this.#gather(found, options, (gathering) => gathering.read(found, args));
  }

  /** Returns the keys that the patterns of a SORT refer to now. Rejects like read(). */
  patternKeys(
    found: KeyspaceCommand,
    args: readonly Uint8Array[],
    options: RequestOptions,
  ): Promise<readonly Uint8Array[]> {
    return this.#gather(found, options, async (gathering) => (await gathering.expand(args)).keys);
  }

  async #gather<Result>(
    { name }: KeyspaceCommand,
    options: RequestOptions,
    use: (gathering: Gathering) => Promise<Result>,
  ): Promise<Result> {
    const attempt = async (maxBytes: number): Promise<Result | undefined> => {
      const prefix = fromLatin1(`gathered ${this.#count++}:`);
      const gathering = new Gathering(this.#parts, options, prefix, maxBytes);
      try {
        return await use(gathering);
      } catch (error) {
        if (error instanceof TooLarge) return undefined;
        throw error;
      } finally {
        await gathering.release();
      }
    };
    const small = await attempt(SMALL_BYTES);
    if (small !== undefined) return small;
    const large = this.#large.then(() => attempt(MAX_GATHERED_BYTES));
    this.#large = large.then(IGNORE, IGNORE);
    const result = await large;
    if (result !== undefined) return result;
    throw new RingletError(
      "TOO_MUCH_TO_GATHER",
      `'${name}' would gather more than ${MAX_GATHERED_BYTES} bytes from the owners of its keys; nothing was done. Use fewer keys at a time, or give the keys a common hash tag`,
    );
  }
}

const IGNORE = (): void => {};
const NEVER = (): boolean => false;

/** Thrown when the inputs exceed the limit of an attempt. */
class TooLarge extends Error {}

/** The values of some keys, encoded as in gathered-inputs.ts. */
interface Fetched {
  readonly keys: readonly Uint8Array[];
  readonly encoded: Uint8Array;
}

/** One attempt to gather the inputs of a command. It must be released. */
class Gathering {
  readonly #parts: GatheredReadsParts;
  readonly #options: RequestOptions;
  /** Precedes each key in the staging index, which other commands use at the same time. */
  readonly #prefix: Uint8Array;
  readonly #isSmall: boolean;
  #bytesLeft: number;
  readonly #staged: Uint8Array[] = [];

  constructor(
    parts: GatheredReadsParts,
    options: RequestOptions,
    prefix: Uint8Array,
    maxBytes: number,
  ) {
    this.#parts = parts;
    this.#options = options;
    this.#prefix = prefix;
    this.#isSmall = maxBytes <= SMALL_BYTES;
    this.#bytesLeft = maxBytes;
  }

  async read(found: KeyspaceCommand, args: readonly Uint8Array[]): Promise<Uint8Array> {
    const { local, store, runtime } = this.#parts.context;
    const renamed = new Set(keyIndexes(found.command, args));
    if (found.command.patterns === undefined) {
      const keys = new Set([...renamed].map((index) => latin1(args[index]!)));
      await this.#stage([...keys].map(fromLatin1), []);
    } else {
      const { source, keys, fields } = await this.expand(args);
      await this.#load(source);
      await this.#stage(keys, fields);
      for (const index of patternIndexes(args.map((word) => latin1(word)))) renamed.add(index);
    }
    const words = args.map((word, i) => (renamed.has(i) ? concat([this.#prefix, word]) : word));
    store.setNow(runtime.now());
    return local.read(found, words, {
      ...this.#options,
      database: store.staging.index,
      isRepeat: true,
    });
  }

  /** Fetches the key of a SORT, and returns the other keys and the fields that its patterns name. */
  async expand(args: readonly Uint8Array[]) {
    const words = args.map((word) => latin1(word));
    const patterns = patternIndexes(words).map((index) => words[index]!);
    const source = await this.#fetch([args[1]!], [], this.#bytesLeft);
    const keys = new Set<string>();
    const fields = new Set<string>();
    await this.#inSlices(
      function* (this: Gathering): Computation<void> {
        for (const [i, element] of elementsIn(source.encoded).entries()) {
          for (const pattern of patterns) {
            const { key, field } = expandPattern(pattern, latin1(element));
            this.#spend(key.length + KEY_BYTES);
            if (key !== words[1]) keys.add(key);
            if (field !== undefined) fields.add(field);
          }
          if (i % BATCH_KEYS === BATCH_KEYS - 1) yield;
        }
      }.call(this),
    );
    return { source, keys: [...keys].map(fromLatin1), fields: [...fields].map(fromLatin1) };
  }

  async release(): Promise<void> {
    const { store } = this.#parts.context;
    const staged = this.#staged;
    await this.#inSlices(
      (function* (): Computation<void> {
        for (const [i, name] of staged.entries()) {
          store.staging.remove(store.place(name));
          if (i % BATCH_KEYS === BATCH_KEYS - 1) yield;
        }
      })(),
    );
  }

  /** Copies distinct keys to the staging index. Large inputs are fetched one request at a time. */
  async #stage(keys: readonly Uint8Array[], fields: readonly Uint8Array[]): Promise<void> {
    const { port } = this.#parts.context;
    const batches: (readonly Uint8Array[])[] = [];
    for (let at = 0; at < keys.length; at += BATCH_KEYS) {
      const request = inputsRequest(keys.slice(at, at + BATCH_KEYS), [], 0);
      const parts = partsOf(inputsCommand, request, (key) => port.replicasOf(key));
      batches.push(...parts.map((part) => part.keys));
    }
    if (this.#isSmall) {
      const share = Math.floor(this.#bytesLeft / batches.length);
      const all = await Promise.all(batches.map((batch) => this.#fetch(batch, fields, share)));
      for (const fetched of all) await this.#load(fetched);
      return;
    }
    for (const batch of batches)
      await this.#load(await this.#fetch(batch, fields, this.#bytesLeft));
  }

  /** Reads keys of one replica set. Each request gets the full request timeout. */
  async #fetch(
    keys: readonly Uint8Array[],
    fields: readonly Uint8Array[],
    maxBytes: number,
  ): Promise<Fetched> {
    const { local, port, runtime, requestTimeoutMs } = this.#parts.context;
    const reply = await this.#parts.run({
      found: local.get(inputsCommand.name)!,
      args: inputsRequest(keys, fields, maxBytes),
      keys,
      set: port.replicasOf(keys[0]!),
      options: { ...this.#options, protocol: 2 },
      deadline: runtime.monotonic() + requestTimeoutMs(),
    });
    if (isError(reply)) throw new CommandError(latin1(reply.subarray(1, -2)));
    if (isNull(reply)) throw new TooLarge();
    const encoded = contentOf(reply);
    this.#spend(encoded.length);
    return { keys, encoded };
  }

  #load({ keys, encoded }: Fetched): Promise<void> {
    const { store } = this.#parts.context;
    const names = keys.map((key) => concat([this.#prefix, key]));
    this.#staged.push(...names);
    const steps = loadInputs(store, encoded, names);
    // A read must work at maxmemory, so the copies may exceed the limit.
    const step = (): boolean => {
      store.kernel.setMaxMemory(0, POLICIES.noeviction);
      try {
        return steps.next().done !== true;
      } finally {
        store.setMaxMemory(store.maxMemoryBytes, store.maxMemoryPolicy);
      }
    };
    return this.#inSlices(
      (function* (): Computation<void> {
        while (step()) yield;
      })(),
    );
  }

  #spend(bytes: number): void {
    this.#bytesLeft -= bytes;
    if (this.#bytesLeft < 0) throw new TooLarge();
  }

  async #inSlices(steps: Computation<void>): Promise<void> {
    const { slicer, context } = this.#parts;
    context.store.setNow(context.runtime.now());
    let isDone = slicer.run(steps, NEVER) === true;
    while (!isDone) isDone = await slicer.next(steps, NEVER);
  }
}
