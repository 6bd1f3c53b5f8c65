// Decides which chunks of input are examined for the statistics. Chunks are grouped by their first
// command, so that a rare command is measured even while a frequent one is sampled.

/** The number of groups. Commands whose names hash to the same group share its samples. */
const GROUPS = 256;
/** Every chunk of a group is examined until this many commands have been counted. */
const EXACT_COMMANDS = 32;
/** The counts start again after a tick with at most this many chunks. */
const FEW_CHUNKS = 32;
/** A long chunk counts as one more for each multiple of this size, because it is costly to examine. */
const CHUNK_BYTES = 16 * 1024;
/** The sampling period then grows up to this value. A prime avoids the periods of workloads. */
const MAX_PERIOD = 251;
/** Each further command lengthens the period by this many chunks. */
const PERIOD_STEP = 4;
const MAX_BEYOND = /* @__PURE__ */ Math.ceil(MAX_PERIOD / PERIOD_STEP);

export class ChunkSampler {
  /** For each group: the commands that were examined recently, and the chunks since the last sample. */
  readonly #examined = new Uint32Array(GROUPS);
  readonly #skipped = new Uint32Array(GROUPS);
  #group = 0;
  #chunks = 0;

  /** Under load, halves the sampling periods. Starting again would examine most of a slow stream. */
  tick(): void {
    const examined = this.#examined;
    const isLoaded = this.#chunks > FEW_CHUNKS;
    this.#chunks = 0;
    if (!isLoaded) {
      this.reset();
      return;
    }
    for (let group = 0; group < GROUPS; group++) {
      const beyond = examined[group]! - EXACT_COMMANDS;
      if (beyond > 0) examined[group] = EXACT_COMMANDS + (Math.min(beyond, MAX_BEYOND) >> 1);
    }
  }

  reset(): void {
    this.#examined.fill(0);
    this.#skipped.fill(0);
  }

  /** Returns the number of chunks that this chunk stands for, or 0 if it is not a sample. */
  weightOf(input: ArrayLike<number>, bytes: number): number {
    const group = input.length > 10 ? groupOf(input) : 0;
    const beyond = this.#examined[group]! - EXACT_COMMANDS;
    const chunks = ++this.#skipped[group]!;
    this.#chunks += Math.ceil(bytes / CHUNK_BYTES);
    if (chunks <= PERIOD_STEP * beyond && chunks < MAX_PERIOD) return 0;
    this.#skipped[group] = 0;
    this.#group = group;
    return chunks;
  }

  /** Counts the commands of the last sample, so that long pipelines are sampled less often. */
  examined(commands: number): void {
    this.#examined[this.#group]! += commands;
  }
}

/** Hashes the length and the first three letters of the name in "*2\r\n$3\r\nGET". */
const groupOf = (input: ArrayLike<number>): number =>
  (input[5]! * 97 + input[8]! * 43 + input[9]! * 11 + input[10]!) & (GROUPS - 1);
