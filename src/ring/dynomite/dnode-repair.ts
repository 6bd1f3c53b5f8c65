// Repair of replicas that a read has found to differ where a Dynomite node is among them. It has no
// stamps, so it is repaired only to a value that a majority of the configured replicas holds, and
// only while it holds what it was seen to hold.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { DynomiteFacts } from "../../store/commands/other-engines.ts";
import type { ReplicaCommand } from "../commands/own-copy.ts";
import { isError } from "../commands/reply-parts.ts";
import type { RingContext } from "../commands/ring-context.ts";
import type { Member } from "../placement/topology.ts";
import { isMajority } from "../quorum/levels.ts";

export interface DnodeRepairParts {
  readonly context: RingContext;
  isDynomite(member: Member): boolean;
  /** The reply of one replica to a read. Rejects where it has none. */
  ask(member: Member, command: ReplicaCommand): Promise<Uint8Array>;
  /** Gives a Dynomite node a command. */
  send(member: Member, args: readonly Uint8Array[], deadline: number): Promise<Uint8Array>;
  /**
   * Runs a write in this node's own copy alone, no other write of its key in between, where
   * `isStill` says so then.
   */
  adopt(command: ReplicaCommand, isStill: () => Promise<boolean>): Promise<void>;
}

/**
 * How long after a read has found replicas to differ they are looked at again, in ms: what is on
 * its way has arrived then. Only those that hold the same as before are repaired.
 */
const SETTLED_MS = 1000;
/** Keys that wait for that look; what is found beyond them is left to a later read. */
const MAX_LOOKS = 1024;

/** What one replica has answered to a read; undefined: nothing, or an error. */
type Held = string | undefined;

/**
 * What a replica holds, as the text that a script compares and sets: "v" and the value, or "n" for
 * none.
 */
const NONE = "n";

/**
 * What brings a replica to the value that the others have: a fact of the read that has found it.
 */
type Repair = NonNullable<DynomiteFacts["repair"]>;

/** The words of one of the two commands. */
const wordsOf = (command: string, expires: boolean): string[] =>
  command.replace(/ \[(.*)\]/, expires ? " $1" : "").split(" ");

/**
 * What stands for something in them, in a script: ARGV has what is held as it was seen, what is to
 * be held, the time to live, and `arg`.
 */
const IN_SCRIPT: Readonly<Record<string, string>> = {
  key: "KEYS[1]",
  value: "value",
  ttl: "ARGV[3]",
  arg: "ARGV[4]",
};

function call(words: readonly string[]): string {
  return `redis.call(${words.map((word) => IN_SCRIPT[word] ?? `'${word}'`).join(", ")})`;
}

/**
 * Repairs a server that still holds what it was seen to hold. A reply of 0 or 1 says whether there
 * is something.
 */
export function repairScript(read: string, { set, unset }: Repair): string {
  return `local held = redis.call('${read.toUpperCase()}', KEYS[1], unpack(ARGV, 4))
if held == 0 then held = false end
if (held and 'v' .. held or 'n') ~= ARGV[1] then return 0 end
local had = redis.call('EXISTS', KEYS[1])
if ARGV[2] == 'n' then
  ${call(wordsOf(unset, false))}
else
  local value = string.sub(ARGV[2], 2)
  if ARGV[3] ~= '0' then
    ${call(wordsOf(set, true))}
    if had == 0 then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
  else
    ${call(wordsOf(set, false))}
  end
end
return 1`;
}

export class DnodeRepair {
  readonly #parts: DnodeRepairParts;
  /** What waits for its look, by what was asked. */
  readonly #looks = new Set<string>();

  constructor(parts: DnodeRepairParts) {
    this.#parts = parts;
  }

  /**
   * Looks, when all replicas have answered a read, whether they differ. `replies` is in the order
   * of `members`.
   */
  consider(
    command: ReplicaCommand,
    members: readonly Member[],
    replies: readonly Promise<Uint8Array>[],
  ): void {
    const repair = command.found.command.dynomite?.repair;
    if (repair === undefined) return;
    void heldBy(replies).then((held) => {
      const wanted = majorityValue(held);
      if (wanted === undefined || held.every((one) => one === undefined || one === wanted)) return;
      this.#lookLater(repair, command, members, held, wanted);
    });
  }

  #lookLater(
    repair: Repair,
    command: ReplicaCommand,
    members: readonly Member[],
    before: readonly Held[],
    wanted: string,
  ): void {
    const { runtime, requestTimeoutMs } = this.#parts.context;
    const asked = command.args.map(textOf).join(" ");
    if (this.#looks.has(asked) || this.#looks.size >= MAX_LOOKS) return;
    this.#looks.add(asked);
    runtime.after(SETTLED_MS, () => {
      const later = { ...command, deadline: runtime.monotonic() + requestTimeoutMs() };
      const look = async (): Promise<void> => {
        const held = await heldBy(members.map((member) => this.#parts.ask(member, later)));
        if (majorityValue(held) !== wanted) return;
        const differing = members.filter((_, i) => isLeft(before[i], held[i], wanted));
        if (differing.length === 0) return;
        const keeper = members[held.indexOf(wanted)]!;
        const ttl = wanted === NONE ? "0" : await this.#ttlAt(keeper, later);
        if (ttl === undefined) return;
        const seen = new Map(members.map((member, i) => [member, held[i]]));
        await Promise.all(
          differing.map((member) => this.#repair(repair, later, member, seen, wanted, ttl)),
        );
      };
      void look()
        // A replica that is gone is looked at by the next read that finds it.
        .catch(() => {})
        .finally(() => this.#looks.delete(asked));
    });
  }

  /** The time to live of the key, in ms, "0" for none; undefined: the key is not there any more. */
  async #ttlAt(member: Member, command: ReplicaCommand): Promise<string | undefined> {
    const { commands } = this.#parts.context;
    const found = commands.get("pttl")!;
    const args = [bytes("PTTL"), command.keys[0]!];
    const reply = await this.#parts.ask(member, { ...command, found, args });
    const ms = Number(textOf(reply.subarray(1, -2)));
    if (isError(reply) || ms === -2) return undefined;
    return ms < 0 ? "0" : String(ms);
  }

  async #repair(
    repair: Repair,
    command: ReplicaCommand,
    member: Member,
    seen: ReadonlyMap<Member, Held>,
    wanted: string,
    ttl: string,
  ): Promise<void> {
    const { context, isDynomite, ask, send, adopt } = this.#parts;
    const [, key = NOTHING, arg = NOTHING] = command.args;
    if (isDynomite(member)) {
      const texts = [seen.get(member)!, wanted, ttl].map(fromLatin1);
      const script = bytes(repairScript(command.found.name, repair));
      const args = [bytes("EVAL"), script, bytes("1"), key, ...texts, ...command.args.slice(2)];
      await send(member, args, command.deadline);
      return;
    }
    // Members of our kind have stamps, and settle it among themselves; one that is alone among
    // Dynomite nodes cannot.
    const isAlone = [...seen.keys()].every((other) => other === member || isDynomite(other));
    if (member !== context.port.topology.self || !isAlone) return;
    const value = wanted === NONE ? NOTHING : fromLatin1(wanted.slice(1));
    const given: Readonly<Record<string, Uint8Array>> = { key, arg, value, ttl: bytes(ttl) };
    const words = wordsOf(wanted === NONE ? repair.unset : repair.set, ttl !== "0");
    const args = words.map((word) => given[word] ?? bytes(word));
    const found = context.commands.find(args);
    if (found === undefined) return;
    const isStill = async () => heldIn(await ask(member, command)) === seen.get(member);
    await adopt({ ...command, found, args }, isStill);
  }
}

/** Whether a replica held the same at both looks, and another value than the one that is wanted. */
function isLeft(before: Held, now: Held, wanted: string): boolean {
  return now !== undefined && now === before && now !== wanted;
}

/** What a majority of all replicas holds, if one value is. */
function majorityValue(held: readonly Held[]): string | undefined {
  const isWidelyHeld = (one: Held) =>
    isMajority(held.filter((other) => other === one).length, held.length);
  return held.find((one) => one !== undefined && isWidelyHeld(one));
}

async function heldBy(replies: readonly Promise<Uint8Array>[]): Promise<Held[]> {
  const settled = await Promise.allSettled(replies);
  return settled.map((one) => (one.status === "fulfilled" ? heldIn(one.value) : undefined));
}

/** The value in a reply of RESP 2 to one of these reads. */
function heldIn(reply: Uint8Array): Held {
  const text = textOf(reply);
  if (text === "$-1\r\n" || text === ":0\r\n") return NONE;
  if (text.startsWith(":")) return `v${text.slice(1, -2)}`;
  return text.startsWith("$") ? `v${text.slice(text.indexOf("\n") + 1, -2)}` : undefined;
}

const textOf = (reply: Uint8Array): string => latin1(reply);
const NOTHING = new Uint8Array(0);
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
