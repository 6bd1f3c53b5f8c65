// Measures the commands on the fast paths. These paths run a whole chunk of input at once, so the
// meter times each chunk, and looks at the commands of only a few: chunks that reach a threshold of
// the command logs, and samples. The commands of a pipeline share its duration equally.

import { KERNEL_COMMANDS } from "../../base/generated/commands.ts";
import type { ClientState } from "../../server/client-state.ts";
import type { Dispatcher } from "../../server/dispatcher.ts";
import { type CommandCost, chunkThreshold } from "../../server/latency/command-timings.ts";
import { summaryOf } from "../../server/latency/logged-words.ts";
import { ChunkMeasurement } from "./chunk-measurement.ts";
import { ChunkRequests, type Span } from "./chunk-requests.ts";
import { ChunkSampler } from "./chunk-sampler.ts";

/** The most chunks that are logged in a tick, so that logging cannot deepen an overload. */
const MAX_LOGGED_CHUNKS = 200;
const MAX_FREE_MEASUREMENTS = 512;

const IN_KERNEL: ReadonlySet<string> = new Set(KERNEL_COMMANDS.slice(1));

type MeterHost = Pick<Dispatcher, "timings" | "runtime" | "table">;

/** The calls of one command in a chunk. */
interface Calls {
  readonly first: Span;
  count: number;
}

export class ChunkMeter {
  readonly #host: MeterHost;
  readonly #free: ChunkMeasurement[] = [];
  readonly #sampler = new ChunkSampler();
  #loggedLeft = MAX_LOGGED_CHUNKS;

  constructor(host: MeterHost) {
    this.#host = host;
    host.timings.onReset(() => this.#sampler.reset());
  }

  tick(): void {
    this.#sampler.tick();
    this.#loggedLeft = MAX_LOGGED_CHUNKS;
  }

  /** Starts measuring the `total` bytes in `parts`, which are about to run. */
  begin(session: ClientState, parts: readonly Uint8Array[], total: number): ChunkMeasurement {
    const chunk =
      this.#free.pop() ?? new ChunkMeasurement(this.#host.runtime, (done) => this.#record(done));
    chunk.begin(session, parts, total);
    return chunk;
  }

  /** Notes that the first `consumed` bytes of a chunk have run, and logs its large requests. */
  ran(chunk: ChunkMeasurement, consumed: number): void {
    chunk.bytes = chunk.readableBytes = consumed;
    const { timings } = this.#host;
    const threshold = chunkThreshold(timings.logs["large-request"]);
    if (consumed < threshold) return;
    const input = new ChunkRequests(chunk.parts, consumed);
    for (const request of fastRequests(chunk, input.list())) {
      const requestBytes = request.end - request.start;
      if (requestBytes < threshold) continue;
      timings.reportChunk(chunk.session!, input.wordsOf(request), { requestBytes });
    }
  }

  #record(chunk: ChunkMeasurement): void {
    if (chunk.bytes !== 0) {
      const ms = Math.max(0, chunk.ms - chunk.hostMs);
      const replyBytes = chunk.sharesReplies ? -1 : chunk.replyBytes - chunk.hostReplyBytes;
      if (this.#loggedLeft > 0 && this.#host.timings.isNotableChunk(ms, replyBytes)) {
        this.#loggedLeft--;
        this.#log(chunk, this.#count(chunk, ms, 1), { ms, replyBytes, hasWaited: chunk.hasWaited });
      } else {
        const weight = this.#sampler.weightOf(chunk.parts[0]!, chunk.bytes);
        if (weight !== 0) this.#count(chunk, ms, weight);
      }
    }
    if (this.#free.length < MAX_FREE_MEASUREMENTS) this.#free.push(chunk);
  }

  /** Adds a chunk's commands to the statistics `weight` times, and returns them by name. */
  #count(chunk: ChunkMeasurement, ms: number, weight: number): Map<string, Calls> {
    const { table, timings } = this.#host;
    const input = new ChunkRequests(chunk.parts, chunk.readableBytes);
    const requests = input.list();
    this.#sampler.examined(requests.length);
    const byName = new Map<string, Calls>();
    let commands = 0;
    for (const request of fastRequests(chunk, requests)) {
      let name = input.nameOf(request);
      let calls = byName.get(name);
      if (calls === undefined) {
        // A name may be cut off or quoted. The table may not have loaded the kernel's commands yet.
        if (!IN_KERNEL.has(name)) {
          if (table.get(name)?.subcommands !== undefined) name += `|${input.nameOf(request, 1)}`;
          if (table.get(name) === undefined) continue;
        }
        calls = byName.get(name) ?? { first: request, count: 0 };
        byName.set(name, calls);
      }
      calls.count++;
      commands++;
    }
    // The part of a pipeline that was not copied is assumed to resemble its start.
    const scale = requests.length > 1 ? Math.max(1, chunk.bytes / requests.at(-1)!.end) : 1;
    for (const [name, calls] of byName) {
      calls.count = Math.round(calls.count * scale);
      timings.count(name, ms / (commands * scale), calls.count * weight);
    }
    return byName;
  }

  /**
   * Logs a chunk. A pipeline is shown as its rarest command, which is the most likely cause,
   * followed by a summary of its commands. A transaction that has waited for other members is shown
   * as EXEC, as the dispatcher shows it.
   */
  #log(chunk: ChunkMeasurement, byName: ReadonlyMap<string, Calls>, cost: CommandCost): void {
    const exec = chunk.hasWaited && byName.has("multi") ? execOfSoleTransaction(chunk) : undefined;
    if (exec !== undefined) {
      this.#host.timings.reportChunk(chunk.session!, exec, cost);
      return;
    }
    const rarestFirst = [...byName]
      .filter(([name]) => name !== "multi" && name !== "exec")
      .sort(([, one], [, other]) => one.count - other.count);
    const rarest = rarestFirst[0]?.[1];
    if (rarest === undefined) return;
    const words = new ChunkRequests(chunk.parts, chunk.readableBytes).wordsOf(rarest.first);
    if (rarestFirst.length > 1 || rarest.count > 1) {
      const calls = rarestFirst.map(([name, { count }]) => ({ name, count }));
      words.push(summaryOf("pipeline", calls));
    }
    this.#host.timings.reportChunk(chunk.session!, words, cost);
  }
}

/** Returns the words of EXEC if one transaction is all that took a fast path in a chunk. */
function execOfSoleTransaction(chunk: ChunkMeasurement): string[] | undefined {
  const input = new ChunkRequests(chunk.parts, chunk.readableBytes);
  const requests = fastRequests(chunk, input.list());
  if (input.nameOf(requests[0]!) !== "multi") return undefined;
  const exec = requests.find((request) => input.nameOf(request) === "exec");
  // The end of a long transaction was not copied.
  if (exec === undefined) return ["EXEC"];
  return exec === requests.at(-1) ? input.wordsOf(exec) : undefined;
}

/** Returns the requests of a chunk that took a fast path. */
function fastRequests({ hostEnds }: ChunkMeasurement, requests: readonly Span[]): readonly Span[] {
  if (hostEnds.length === 0) return requests;
  // A command's end in `hostEnds` includes any empty requests that follow the command.
  let host = 0;
  return requests.filter(({ start }, index) => {
    while (host < hostEnds.length && hostEnds[host]! <= start) host++;
    const next = requests[index + 1];
    return host === hostEnds.length || (next !== undefined && hostEnds[host]! > next.start);
  });
}
