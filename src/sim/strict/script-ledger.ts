/**
 * Scripts that store and return what only one member can see, and a checker for them. Each script
 * has an id of its own. It counts itself, writes its observation into a hash under its id, and
 * returns the observation. In the end every reply must be in the hash of every member.
 */
import type { Random } from "../random.ts";

const NOTE = "redis.call('INCR', 'notes') redis.call('HSET', 'ledger', ARGV[1], seen) return seen";

/** Lua that sets `seen`. */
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

/** They are slow, so they are rare. One has an outcome in several parts, and one is suspended. */
const LARGE_OBSERVATIONS = [
  `local seen = tostring({})
   for n = 1, 3 do redis.call('SET', 'large', string.rep(seen, 20000)) end redis.call('DEL', 'large')`,
  `local seen = tostring({}) redis.call('SET', 'long', seen) for n = 1, 5e6 do end`,
];

/** Its counter lives in the Lua state of each member. */
const LIBRARY = `#!lua name=ledger
local calls = 0
redis.register_function('note', function(_, ARGV)
  calls = calls + 1 local seen = tostring(calls) ${NOTE}
end)`;

/** What one member holds. */
export interface HeldLedger {
  readonly notes: number;
  readonly entries: ReadonlyMap<string, string>;
}

export class ScriptLedger {
  /** By id: the observation that the client got, or null if it was told that nothing was written. */
  readonly #replies = new Map<string, string | null>();

  request(id: string, random: Random): readonly string[] {
    if (random.chance(0.05)) return ["FUNCTION", "LOAD", LIBRARY];
    if (random.chance(0.15)) return ["FCALL", "note", "0", id];
    const observation = random.pick(random.chance(0.04) ? LARGE_OBSERVATIONS : OBSERVATIONS);
    return ["EVAL", `${observation} ${NOTE}`, "0", id];
  }

  /** `reply`: in RESP. Not called if the client cannot know whether the script was run. */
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
