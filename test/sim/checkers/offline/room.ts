/**
 * A model of one room: the keys under one prefix. Every write first appends its ID to the room's
 * journal, so the journal states which writes a copy includes, and in which order. Replaying those
 * writes on this model gives the contents that the copy's other keys must have.
 */

export type Command = readonly string[];

/** The contents of keys as text, by key. A missing key has no entry. */
export type Contents = ReadonlyMap<string, string>;

/** Returns the key of a room's journal. */
export const journalOf = (room: string): string => `${room}journal`;

/** The model does not predict keys that expire. They are only compared between copies. */
export const expires = (key: string): boolean => key.includes("expiring");

type Value =
  | { readonly type: "string"; text: string }
  | { readonly type: "list" | "stream"; readonly items: string[] }
  | { readonly type: "hash" | "set" | "zset"; readonly items: Map<string, string> };

/** Returns the text of a value. The items of a hash or a set are "name=value" in any order. */
export function describe(type: string, items: readonly string[]): string {
  const isOrdered = type === "list" || type === "stream";
  return `${type} ${(isOrdered ? items : [...items].sort()).join(" ")}`;
}

export class RoomModel {
  readonly #keys = new Map<string, Value>();

  get contents(): Contents {
    const contents = new Map<string, string>();
    for (const [key, value] of this.#keys) {
      const items =
        value.type === "string"
          ? [value.text]
          : Array.isArray(value.items)
            ? value.items
            : Array.from(value.items, ([name, text]) => `${name}=${text}`);
      if (items.length !== 0) contents.set(key, describe(value.type, items));
    }
    return contents;
  }

  /** Runs a command. Returns false if Redis would reply with an error. */
  run(command: Command): boolean {
    const [name, key, a, b] = command as [string, string, string, string];
    if (expires(key)) return true;
    const value = this.#keys.get(key);
    const text = value?.type === "string" ? value.text : "";
    switch (name) {
      case "SET":
        return this.#setText(key, a);
      case "APPEND":
        return this.#setText(key, text + a);
      case "SETRANGE": {
        const end = Number(a) + b.length;
        return this.#setText(key, text.slice(0, +a).padEnd(+a, "\0") + b + text.slice(end));
      }
      case "INCRBY":
        return !Number.isNaN(Number(text)) && this.#setText(key, String(Number(text) + Number(a)));
      case "DEL":
        this.#keys.delete(key);
        return true;
      case "RENAME":
        if (value === undefined) return false;
        this.#keys.delete(key);
        this.#keys.set(a, value);
        return true;
      case "RPUSH":
        this.#sequence(key, "list").push(a);
        return true;
      case "LMOVE":
        this.#sequence(a, "list").push(...this.#sequence(key, "list").splice(0, 1));
        return true;
      case "XADD": {
        const entries = this.#sequence(key, "stream");
        if (Number.parseInt(entries.at(-1) ?? "0", 10) >= Number.parseInt(a, 10)) return false;
        entries.push(command.slice(2).join(","));
        return true;
      }
      case "HSET":
        this.#named(key, "hash").set(a, b);
        return true;
      case "HDEL":
        this.#named(key, "hash").delete(a);
        return true;
      case "SADD":
        this.#named(key, "set").set(a, "");
        return true;
      case "SREM":
        this.#named(key, "set").delete(a);
        return true;
      case "ZINCRBY": {
        const scores = this.#named(key, "zset");
        scores.set(b, String(Number(scores.get(b) ?? 0) + Number(a)));
        return true;
      }
    }
    throw new Error(`the model does not know ${name}`);
  }

  #setText(key: string, text: string): true {
    this.#keys.set(key, { type: "string", text });
    return true;
  }

  #sequence(key: string, type: "list" | "stream"): string[] {
    if (!this.#keys.has(key)) this.#keys.set(key, { type, items: [] });
    return (this.#keys.get(key) as { items: string[] }).items;
  }

  #named(key: string, type: "hash" | "set" | "zset"): Map<string, string> {
    if (!this.#keys.has(key)) this.#keys.set(key, { type, items: new Map() });
    return (this.#keys.get(key) as { items: Map<string, string> }).items;
  }
}
