/**
 * Runs search queries over all shards. Each shard is one partition of an index, and the engine of
 * the client's member merges their parts, as it does in a ring.
 *
 * The body of a call is a SearchTask in MessagePack. The result is a 0 byte and MessagePack.
 */
import { Packr } from "msgpackr/pack";
import { concat } from "../../codec/concat.ts";
import { isError } from "../../engine/encoded-replies.ts";
import { awaited } from "../../ring/search/waiting.ts";
import { OPERATIONS } from "../../search/commands/operations.ts";
import type { ByteString, IndexDefinition } from "../../search/definition.ts";
import type { SearchEngine } from "../../search/engine.ts";
import type { Partitions, SearchSource, WordsRead, Work } from "../../search/source.ts";
import { Deadline, MAX_TIMEOUT_MS } from "../../search/table/deadline.ts";
import { WORDS_READS } from "../../search/words/reads.ts";
import { type Call as CommandCall, CommandError } from "../../store/command.ts";
import type { EmbeddedStore } from "../../store/embedded-store.ts";
import type { Steps } from "../../store/slices/steps.ts";
import type { CommandHost } from "../session-command.ts";
import type { Call, Caller } from "./calls.ts";
import { errorReplyText, shardUnavailable } from "./errors.ts";
import { type Attempts, FIRST_ATTEMPT, type Router, wholeOf } from "./router.ts";

type SearchTask =
  | { readonly kind: "find"; readonly name: ByteString }
  | { readonly kind: "names" | "aliases" }
  | { readonly kind: "words"; readonly read: string; readonly input: unknown }
  | {
      readonly kind: "query";
      readonly index: IndexDefinition;
      readonly operation: string;
      readonly input: unknown;
      readonly timeoutMs: number | undefined;
    };

/** The result of a "find" task. Most indexes have no synonyms, which saves their queries a call. */
type Found = [index: IndexDefinition, hasSynonyms: boolean] | undefined;

type SearchHost = Pick<CommandHost, "runtime" | "slicer">;

const packr = () => new Packr({ useRecords: false, mapsAsObjects: true, copyBuffers: true });

/** Runs a task on this member's table, which must have all acknowledged writes. */
export async function serveSearch(
  { slicer, runtime }: SearchHost,
  store: EmbeddedStore,
  { caller, body }: Call,
): Promise<Uint8Array> {
  const engine = store.search as SearchEngine;
  const task = packr().unpack(body) as SearchTask;
  const source = engine.sourceOf({ database: store.databases[caller.database] } as CommandCall);
  let result: unknown;
  function* run(): Steps {
    if (task.kind === "find") {
      const index = yield* source.find(task.name);
      result = (index && [index, source.hasSynonyms(index)]) satisfies Found;
    } else if (task.kind === "words") {
      const work = source.readWords(WORDS_READS[task.read]!, task.input);
      result = yield* new Deadline(runtime, MAX_TIMEOUT_MS).limit(work);
    } else if (task.kind !== "query") result = yield* source[task.kind]();
    else {
      const { index, operation, input, timeoutMs } = task;
      const [part] = yield* source.query(index, timeoutMs, (one) =>
        one.ask(OPERATIONS[operation]!, input),
      );
      result = part;
    }
  }
  const steps = engine.betweenScripts(run());
  while (!(await slicer.next(steps, () => false)));
  return concat([Uint8Array.of(0), packr().pack(result)]);
}

/** A shard has not done its part, so the query starts again. */
class PartFailure extends Error {
  readonly shard: number;

  constructor(shard: number) {
    super(`shard ${shard} has not answered`);
    this.shard = shard;
  }
}

/** The source of one command. Changes of indexes are not run on it, but in each shard's log. */
export class ShardSource implements SearchSource {
  readonly #router: Router;
  readonly #runtime: SearchHost["runtime"];
  readonly #caller: Caller;
  readonly #withSynonyms = new Set<ByteString>();

  constructor(router: Router, runtime: SearchHost["runtime"], caller: Caller) {
    this.#router = router;
    this.#runtime = runtime;
    this.#caller = caller;
  }

  /** Rejects with CommandError. */
  async definitionOf(name: ByteString): Promise<IndexDefinition | undefined> {
    const [index, hasSynonyms] = (await this.#ask<Found>({ kind: "find", name })) ?? [];
    if (hasSynonyms) this.#withSynonyms.add(index!.name);
    return index;
  }

  find(name: ByteString): Work<IndexDefinition | undefined> {
    return awaited(this.definitionOf(name));
  }

  names(): Work<ByteString[]> {
    return awaited(this.#ask({ kind: "names" }));
  }

  aliases(): Work<[alias: ByteString, index: ByteString][]> {
    return awaited(this.#ask({ kind: "aliases" }));
  }

  readWords<Request, Result>({ name }: WordsRead<Request, Result>, input: Request): Work<Result> {
    return awaited(this.#ask({ kind: "words", read: name, input }));
  }

  hasSynonyms({ name }: IndexDefinition): boolean {
    return this.#withSynonyms.has(name);
  }

  change(): never {
    throw new Error("a read has tried to change an index");
  }

  deleteDocuments(): never {
    throw new Error("a read has tried to delete documents");
  }

  *query<Result>(
    index: IndexDefinition,
    timeoutMs: number | undefined,
    work: (partitions: Partitions) => Work<Result>,
  ): Work<Result> {
    for (let attempts: Attempts | undefined = FIRST_ATTEMPT; ;) {
      try {
        const deadline = new Deadline(this.#runtime, timeoutMs);
        return yield* deadline.limit(work(this.#partitions(index, timeoutMs, deadline, attempts)));
      } catch (error) {
        if (!(error instanceof PartFailure)) throw error;
        attempts = yield* awaited<Attempts | undefined>(this.#router.pause(attempts));
        if (attempts === undefined)
          throw new CommandError(errorReplyText(shardUnavailable(error.shard)));
      }
    }
  }

  #partitions(
    index: IndexDefinition,
    timeoutMs: number | undefined,
    deadline: Deadline,
    attempts: Attempts,
  ): Partitions {
    const router = this.#router;
    const shards = router.map.all;
    /** Later steps of a query go to the member that has done the first. */
    const asked: string[] = [];
    const askEach: Partitions["askEach"] = ({ name: operation }, inputs) => {
      const parts = shards.map(async (shard, at) => {
        const input = inputs[at];
        if (input === undefined) return undefined;
        const call = this.#callOf({ kind: "query", index, operation, input, timeoutMs });
        const tried = asked[at] === undefined ? attempts : FIRST_ATTEMPT;
        const exchange = router.open(shard, { ...call, whole: wholeOf(shard) }, tried, asked[at]);
        asked[at] = exchange.member;
        const { kind, bytes } = await exchange.next();
        if (kind !== "done") throw new PartFailure(shard.number);
        return resultOf<never>(bytes);
      });
      // Each member limits its own time, because only it knows how long it waited for indexing.
      return deadline.exempt(awaited(Promise.all(parts)));
    };
    const ask = (operation: Parameters<Partitions["ask"]>[0], input: unknown) =>
      askEach(operation, new Array(shards.length).fill(input));
    return { count: shards.length, ask: ask as Partitions["ask"], askEach };
  }

  async #ask<Result>(task: SearchTask): Promise<Result> {
    return resultOf(await this.#router.call(this.#callOf(task)));
  }

  #callOf(task: SearchTask): Call {
    // msgpackr reuses its buffer.
    const body = new Uint8Array(packr().pack(task));
    return { kind: "search", caller: this.#caller, body, writes: false };
  }
}

function resultOf<Result>(bytes: Uint8Array): Result {
  if (isError(bytes)) throw new CommandError(errorReplyText(bytes));
  return packr().unpack(bytes.subarray(1));
}
