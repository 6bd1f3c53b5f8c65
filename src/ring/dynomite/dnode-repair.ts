// Read repair for replica sets that include a Dynomite node. Dynomite has no stamps, so a replica
// is repaired only to a value that a majority of the configured replicas holds, and only if the
// replica's value has not changed since it was read.

import { fromLatin1, latin1 } from "../../base/latin1.ts";
import type { Member } from "../../cluster/placement/topology.ts";
import { isMajority } from "../../cluster/quorum/levels.ts";
import { isError } from "../../engine/encoded-replies.ts";
import type { DynomiteFacts } from "../../store/other-engines.ts";
import type { ReplicaCommand } from "../commands/requests/own-copy.ts";
import type { RingContext } from "../commands/ring-context.ts";

export interface DnodeRepairParts {
  readonly context: RingContext;
  isDynomite(member: Member): boolean;
  /** Sends a read to one replica and returns its reply. Rejects if the replica does not reply. */
  ask(member: Member, command: ReplicaCommand): Promise<Uint8Array>;
  /** Sends a command to a Dynomite node. */
  send(member: Member, args: readonly Uint8Array[], deadline: number): Promise<Uint8Array>;
  /**
   * Runs a write on the local copy only, provided that `isStill` resolves to true. No other write
   * to the key runs between the check and the write.
   */
  adopt(command: ReplicaCommand, isStill: () => Promise<boolean>): Promise<void>;
}

/**
 * Delay in ms before replicas that differed are read again, which lets writes in flight arrive.
 * Only replicas whose value is unchanged at the second read are repaired.
 */
const SETTLED_MS = 1000;
/**
 * Maximum number of pending second reads. Further differences are left for a later read to find.
 */
const MAX_LOOKS = 1024;

/** The value that one replica returned. Undefined if it did not reply or returned an error. */
type Held = string | undefined;

/**
 * Marks a missing value. The repair script compares and sets values in an encoded form: "v"
 * followed by the value, or "n" if there is no value.
 */
const NONE = "n";

/**
 * The command templates that set or remove a value during repair. They are part of the definition
 * of the read command that found the difference.
 */
type Repair = NonNullable<DynomiteFacts["repair"]>;

/** Splits a `set` or `unset` template into words, keeping the bracketed part only if `expires`. */
const wordsOf = (command: string, expires: boolean): string[] =>
  command.replace(/ \[(.*)\]/, expires ? " $1" : "").split(" ");

/**
 * Lua expressions for the placeholders in a template. ARGV holds the value that was read, the
 * desired value, the time to live, and `arg`.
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
 * Returns a compare-and-set script that repairs a server if it still holds the value that was read.
 * For reads that reply with 0 or 1, the script treats 0 as a missing value.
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
  /** The read commands, as text, that are waiting for their second read. */
  readonly #looks = new Set<string>();

  constructor(parts: DnodeRepairParts) {
    this.#parts = parts;
  }

  /**
   * Waits for all replies to a read, and schedules a repair if they differ. `replies` must be in
   * the same order as `members`.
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
    const asked = command.args.map((argument) => latin1(argument)).join(" ");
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
        // Ignore failures. An unreachable replica is checked by the next read that reaches it.
        .catch(() => {})
        .finally(() => this.#looks.delete(asked));
    });
  }

  /**
   * Returns the key's time to live in ms, "0" if it has no expiry, or undefined if the key no
   * longer exists.
   */
  async #ttlAt(member: Member, command: ReplicaCommand): Promise<string | undefined> {
    const { commands } = this.#parts.context;
    const found = commands.get("pttl")!;
    const args = [bytes("PTTL"), command.keys[0]!];
    const reply = await this.#parts.ask(member, { ...command, found, args });
    const ms = Number(latin1(reply.subarray(1, -2)));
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
    // Ringlet members repair each other by comparing stamps. This repair is needed only if this
    // node is the only Ringlet replica of the key.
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

/** Returns true if a replica had the same value at both reads and that value is not `wanted`. */
function isLeft(before: Held, now: Held, wanted: string): boolean {
  return now !== undefined && now === before && now !== wanted;
}

/** Returns the value that a majority of all replicas holds, or undefined if there is none. */
function majorityValue(held: readonly Held[]): string | undefined {
  const isWidelyHeld = (one: Held) =>
    isMajority(held.filter((other) => other === one).length, held.length);
  return held.find((one) => one !== undefined && isWidelyHeld(one));
}

async function heldBy(replies: readonly Promise<Uint8Array>[]): Promise<Held[]> {
  const settled = await Promise.allSettled(replies);
  return settled.map((one) => (one.status === "fulfilled" ? heldIn(one.value) : undefined));
}

/** Extracts the encoded value from the RESP2 reply to a repairable read. */
function heldIn(reply: Uint8Array): Held {
  const text = latin1(reply);
  if (text === "$-1\r\n" || text === ":0\r\n") return NONE;
  if (text.startsWith(":")) return `v${text.slice(1, -2)}`;
  return text.startsWith("$") ? `v${text.slice(text.indexOf("\n") + 1, -2)}` : undefined;
}

const NOTHING = new Uint8Array(0);
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
