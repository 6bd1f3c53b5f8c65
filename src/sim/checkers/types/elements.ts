/**
 * Translates the commands on one key into writes and observations of named elements, for
 * last-write.ts. An element's name starts with its type, as in "hash/field". A list element is named
 * after the value that was first stored at its place, and a stream entry after its unique value. The
 * key's expiry is an element too.
 */
import type { Reply } from "../../client/replies.ts";
import { entriesOf, itemsOf, type KeyContents, pairsOf } from "./contents.ts";
import type { Observation, Write } from "./last-write.ts";
import type { Step, Timing } from "./steps.ts";

const EXPIRY = "expiry";
const STRING = "string/";
const DOCUMENT = "ReJSON-RL";
const EVERYTHING = () => true;

/** The type that each command reads completely. */
const READS: Readonly<Record<string, string>> = {
  HGETALL: "hash",
  SMEMBERS: "set",
  ZRANGE: "zset",
  LRANGE: "list",
  XRANGE: "stream",
  GET: "string",
  "JSON.GET": DOCUMENT,
};

const ofType = (type: string) => (name: string) => name.startsWith(`${type}/`);

export class ElementHistory {
  readonly writes: Write[] = [];
  readonly observations: Observation[] = [];
  readonly #key: string;
  readonly #steps: readonly Step[];
  readonly #timing: Timing;
  /** For each value written by LSET, the value that it replaced. */
  readonly #replaced = new Map<string, string>();
  /** The ID of each stream entry that is known, by its value. */
  readonly #ids = new Map<string, string>();

  constructor(key: string, steps: readonly Step[], timing: Timing) {
    this.#key = key;
    this.#steps = steps;
    this.#timing = timing;
    for (const [i, { command, outcome, reply }] of steps.entries()) {
      if (outcome !== "ok") continue;
      if (command[0] === "LSET") this.#replaced.set(command[3]!, String(steps[i - 1]!.reply));
      if (command[0] === "XADD") this.#ids.set(command[4]!, String(reply));
      if (command[0] === "XRANGE")
        for (const [id, value] of entriesOf(reply)) this.#ids.set(value, id);
    }
    for (const [i, step] of steps.entries()) {
      if (step.outcome !== "fail") this.#translate(step, steps[i - 1]?.reply);
    }
  }

  /** Returns the observation that the final contents of the key amount to. */
  final({ type, value, expiresAt, fieldExpiries }: KeyContents): Observation {
    const elements = this.#elementsOf(type, value);
    for (const [i, name] of [...elements.keys()].entries()) {
      const atMs = Number(itemsOf(fieldExpiries)[i]);
      if (atMs > 0) elements.set(name, `expires at ${atMs}`);
    }
    if (Number(expiresAt) > 0) elements.set(EXPIRY, String(expiresAt));
    return { step: undefined, elements, covers: (name) => name !== EXPIRY || type !== "none" };
  }

  #elementsOf(type: string, reply: Reply | undefined): Map<string, string> {
    const items = itemsOf(reply).map(String);
    switch (type) {
      case "hash":
      case "zset":
        return new Map(pairsOf(reply).map(([name, value]) => [`${type}/${name}`, value]));
      case "set":
        return new Map(items.map((name) => [`set/${name}`, name]));
      case "list":
        return new Map(items.map((value) => [this.#placeOf(value), value]));
      case "stream":
        return new Map(entriesOf(reply).map(([id, value]) => [`stream/${value}`, id]));
      case DOCUMENT:
        return new Map(typeof reply === "string" ? [[`${DOCUMENT}/`, documentId(reply)]] : []);
      default:
        // The last appended piece and the length identify the write that produced a string.
        return new Map(typeof reply === "string" ? [[STRING, textId(reply, reply.length)]] : []);
    }
  }

  #placeOf(value: string): string {
    const before = this.#replaced.get(value);
    return before === undefined ? `list/${value}` : this.#placeOf(before);
  }

  /** `previous` is the reply to the preceding step, which is a read in the same transaction. */
  #translate(step: Step, previous: Reply | undefined): void {
    const type = READS[step.command[0]!];
    if (type !== undefined) {
      if (step.outcome === "ok")
        this.#observe(step, this.#elementsOf(type, step.reply), ofType(type));
      return;
    }
    const added = addedBy(step);
    if (added === undefined) {
      this.#translateRemoval(step, previous);
      this.#translateExpiry(step);
      return;
    }
    for (const [name, value] of added.elements) this.#write(step, `${added.type}/${name}`, value);
    if (foundNothing(step)) {
      const created = `${added.type}/${added.elements[0]![0]}`;
      this.#observe(step, new Map(), (name) => name === created);
    }
    this.#write(step, (other) => other !== EXPIRY && !ofType(added.type)(other), null);
    if (this.#mayCreate(step, added)) this.#write(step, EXPIRY, null, { isCertain: false });
  }

  #translateRemoval(step: Step, previous: Reply | undefined): void {
    const { command, reply } = step;
    const [name = "", key, first = "", second = ""] = command;
    const isOk = step.outcome === "ok";
    const removeFromList = (value: string) =>
      this.#write(step, this.#placeOf(value), null, { replaces: value });
    switch (name) {
      case "DEL":
        this.#write(step, EVERYTHING, null);
        break;
      case "HDEL":
      case "SREM":
      case "ZREM": {
        const type = { HDEL: "hash", SREM: "set", ZREM: "zset" }[name];
        this.#write(step, `${type}/${first}`, null, { isCertain: mayChange(step) });
        break;
      }
      case "SPOP":
        this.#pop(step, "set", `set/${reply}`, reply);
        break;
      case "ZPOPMIN":
        this.#pop(step, "zset", `zset/${itemsOf(reply)[0]}`, itemsOf(reply)[1]);
        break;
      case "LMOVE":
      case "LPOP":
      case "RPOP":
        if (key === this.#key) this.#pop(step, "list", this.#placeOf(String(reply)), reply);
        else if (!isOk) this.#write(step, ofType("list"), undefined);
        else if (reply !== null) this.#write(step, `list/${reply}`, String(reply));
        break;
      case "LREM":
        if (mayChange(step)) removeFromList(second);
        break;
      case "LSET":
        this.#write(step, this.#placeOf(second), second, isOk ? { replaces: `${previous}` } : {});
        // The unknown place loses its value, and shares the fate of the new value from then on.
        if (!isOk) this.#write(step, ofType("list"), null, { limit: 2 });
        break;
      case "LTRIM":
        if (!isOk) this.#write(step, ofType("list"), null);
        for (const [i, value] of itemsOf(isOk ? previous : null).entries()) {
          if (i < Number(first) || i > Number(second)) removeFromList(String(value));
        }
        break;
      case "XDEL":
        if (mayChange(step)) this.#removeEntries(step, (id) => id === first, [first]);
        break;
      case "XTRIM": {
        const ids = entriesOf(isOk ? previous : null).map(([id]) => id);
        const lowest = ids.at(-Number(second));
        const isBelow = (id: string) => lowest === undefined || compareIds(id, lowest) < 0;
        if (mayChange(step)) this.#removeEntries(step, isBelow, ids.slice(0, -Number(second)));
      }
    }
  }

  #translateExpiry(step: Step): void {
    const [name = "", , time = ""] = step.command;
    if (!mayChange(step)) return;
    switch (name) {
      case "PEXPIRE": {
        const isCertain = this.#isLastExpiry(step);
        this.#write(step, EXPIRY, null);
        this.#write(step, EVERYTHING, null, { delayMs: Number(time), isCertain });
        break;
      }
      case "PEXPIREAT":
      case "PERSIST":
        this.#write(step, EXPIRY, name === "PERSIST" ? null : time);
        break;
      case "HPEXPIRE":
      case "HPEXPIREAT":
      case "HPERSIST": {
        // The final read reports a field's expiry in place of its value.
        const value = { HPEXPIRE: null, HPEXPIREAT: `expires at ${time}`, HPERSIST: undefined };
        this.#write(step, `hash/${step.command.at(-1)}`, value[name], { isFieldExpiry: true });
      }
    }
  }

  #pop(step: Step, type: string, name: string, value: Reply | undefined): void {
    if (step.outcome !== "ok") this.#write(step, ofType(type), null, { limit: 1 });
    else if (value === null || value === undefined) this.#observe(step, new Map(), ofType(type));
    else {
      this.#observe(step, new Map([[name, String(value)]]), () => false);
      this.#write(step, name, null, { replaces: String(value) });
    }
  }

  #write(step: Step, target: Write["target"], value: Write["value"], more?: Partial<Write>): void {
    this.writes.push({ step, target, value, isCertain: true, ...more });
  }

  #observe(step: Step, elements: Observation["elements"], covers: Observation["covers"]): void {
    this.observations.push({ step, elements, covers });
  }

  /** Records the removal of stream entries. The step certainly saw the entries in `seenIds`. */
  #removeEntries(step: Step, matches: (id: string) => boolean, seenIds: readonly string[]): void {
    const target = (name: string) => {
      const id = this.#ids.get(name.slice("stream/".length));
      return id === undefined || matches(id);
    };
    this.#write(step, target, null, { isCertain: false });
    for (const [value, id] of this.#ids) {
      if (seenIds.includes(id)) this.#write(step, `stream/${value}`, null, { replaces: id });
    }
  }

  /**
   * Returns true if an add need not have seen any other add. It may then have created the key at its
   * member, which clears an expiry that arrived before the elements.
   */
  #mayCreate(step: Step, { elements }: Added): boolean {
    if (step.outcome === "ok" && step.reply !== elements.length) return false;
    const isEarlierHere = (other: Step) =>
      other.node === step.node && this.#timing.isDurable(other) && other.endedMs! < step.invokedMs;
    const isSeenAdd = (other: Step) =>
      addedBy(other) !== undefined && (isEarlierHere(other) || this.#timing.sees(step, other));
    return !this.#steps.some(isSeenAdd);
  }

  /** Returns true if no other step can have cancelled the expiry that `step` set. */
  #isLastExpiry(step: Step): boolean {
    return this.#steps.every((other) => {
      const [name = "", , ttl] = other.command;
      if (other === step || other.outcome === "fail") return true;
      if (name === "PEXPIRE") return this.#timing.precedes(other, step, Number(ttl));
      if (!["PEXPIREAT", "PERSIST", "DEL"].includes(name)) return true;
      return this.#timing.precedes(other, step) || this.#timing.sees(step, other);
    });
  }
}

/** Returns false if a step's reply says that the step changed nothing. */
function mayChange({ outcome, reply }: Step): boolean {
  return outcome !== "ok" || !(reply === null || Number(reply) <= 0);
}

/** Returns true if the reply to an add says that its only element was missing before. */
function foundNothing({ command, reply }: Step): boolean {
  const [name = "", , first = ""] = command;
  if (name === "SET") return command.includes("NX") && reply === "OK";
  if (name === "APPEND") return reply === first.length;
  const words = { SADD: 3, HSET: 4, HSETNX: 4, ZADD: 4 }[name];
  return reply === 1 && command.length === words;
}

interface Added {
  readonly type: string;
  readonly elements: readonly (readonly [name: string, value: string | undefined])[];
}

/** Returns the elements that a step adds or overwrites, or undefined if there are none. */
function addedBy(step: Step): Added | undefined {
  const [name, , ...args] = step.command;
  const [first = "", , third = ""] = args;
  const ifOk = (value: string) => (step.outcome === "ok" ? value : undefined);
  const ifChanged = (added: Added) => (mayChange(step) ? added : undefined);
  switch (name) {
    case "HSET":
      return { type: "hash", elements: pairsOf(args) };
    case "HSETNX":
      return ifChanged({ type: "hash", elements: pairsOf(args) });
    case "SADD":
      return { type: "set", elements: args.map((member) => [member, member]) };
    case "ZADD":
      return { type: "zset", elements: pairsOf(args).map(([score, member]) => [member, score]) };
    case "LPUSH":
    case "RPUSH":
      return { type: "list", elements: args.map((value) => [value, value]) };
    case "LINSERT":
      return ifChanged({ type: "list", elements: [[third, third]] });
    case "XADD":
      return { type: "stream", elements: [[third, ifOk(String(step.reply))]] };
    case "SET":
      return ifChanged({ type: "string", elements: [["", textId(first, first.length)]] });
    case "JSON.SET":
      return { type: DOCUMENT, elements: [["", documentId(args[1]!)]] };
    case "JSON.ARRAPPEND": {
      const id = textId(JSON.parse(args[1]!), Number(step.reply));
      return { type: DOCUMENT, elements: [["", ifOk(id)]] };
    }
    case "APPEND":
      return { type: "string", elements: [["", ifOk(textId(first, Number(step.reply)))]] };
    default:
      return undefined;
  }
}

function textId(text: string, length: number): string {
  return `${text.split(",").at(-1)} ending at ${length}`;
}

/** A document is an array. Its last element and its length identify the write that produced it. */
function documentId(text: string): string {
  const array: string[] = JSON.parse(text);
  return textId(array.at(-1)!, array.length);
}

function compareIds(one: string, other: string): number {
  const [a, b] = [one, other].map((id) => id.split("-").map(BigInt)) as [bigint[], bigint[]];
  return Number(a[0]! - b[0]! || a[1]! - b[1]!);
}
