/**
 * Nondeterministic scripts and a checker for them. Each script observes a value that only the
 * executing member can see. It increments a counter, stores the value in a hash under its unique
 * ID, and returns the value. At the end, every member's hash must contain every reply.
 */
import type { Random } from "../../../src/sim/random.ts";

const NOTE = "redis.call('INCR', 'notes') redis.call('HSET', 'ledger', ARGV[1], seen) return seen";

/** Lua fragments that each set `seen`. */
const OBSERVATIONS = [
  "local seen = ARGV[1]",
  "local seen = tostring({})",
  "local seen = tostring(collectgarbage('count'))",
  "local seen = redis.call('RANDOMKEY') or ''",
  `redis.call('HSET', 'pool', ARGV[1], 1, ARGV[1] .. "'", 1)
   local seen = redis.call('HRANDFIELD', 'pool') redis.call('HDEL', 'pool', seen)`,
  `local keys = {} for n = 1, 8 do keys[{}] = n end
   local seen = '' for _, n in pairs(keys) do seen = seen .. n end`,
];

/**
 * Slow scripts, which are used rarely. The first has an outcome that spans several parts, and the
 * second runs long enough to be suspended.
 */
const LARGE_OBSERVATIONS = [
  `local seen = tostring({})
   for n = 1, 3 do redis.call('SET', 'large', string.rep(seen, 20000)) end redis.call('DEL', 'large')`,
  `local seen = tostring({}) redis.call('SET', 'long', seen) for n = 1, 5e6 do end`,
];

/** A function whose counter lives in each member's own Lua state. */
const LIBRARY = `#!lua name=ledger
local calls = 0
redis.register_function('note', function(_, ARGV)
  calls = calls + 1 local seen = tostring(calls) ${NOTE}
end)`;

/** The ledger as stored on one member. */
export interface HeldLedger {
  readonly notes: number;
  readonly entries: ReadonlyMap<string, string>;
}

export class ScriptLedger {
  /**
   * Maps each script ID to the value that the client received, or to null if the reply was an
   * error.
   */
  readonly #replies = new Map<string, string | null>();

  request(id: string, random: Random): readonly string[] {
    if (random.chance(0.05)) return ["FUNCTION", "LOAD", LIBRARY];
    if (random.chance(0.15)) return ["FCALL", "note", "0", id];
    const observation = random.pick(random.chance(0.04) ? LARGE_OBSERVATIONS : OBSERVATIONS);
    return ["EVAL", `${observation} ${NOTE}`, "0", id];
  }

  /** Records a RESP-encoded reply. Not called if the client cannot know whether the script ran. */
  answered(words: readonly string[], reply: string): void {
    if (words[0] === "FUNCTION") return;
    this.#replies.set(words.at(-1)!, reply.startsWith("-") ? null : reply.split("\r\n")[1]!);
  }

  problemsIn(members: readonly HeldLedger[]): string[] {
    const problems: string[] = [];
    for (const [member, { notes, entries }] of members.entries()) {
      if (notes !== entries.size) {
        problems.push(`member ${member} has counted ${notes} scripts, and ${entries.size} wrote`);
      }
      for (const id of new Set([...this.#replies.keys(), ...members[0]!.entries.keys()])) {
        const expected = this.#replies.has(id)
          ? this.#replies.get(id)
          : members[0]!.entries.get(id);
        const held = entries.get(id) ?? null;
        if (held !== expected)
          problems.push(`member ${member} has ${held} for ${id}, not ${expected}`);
      }
    }
    return problems;
  }
}
