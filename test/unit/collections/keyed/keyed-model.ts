/** A simple model of the keyed state machine, built on a Map. */
import type {
  Expected,
  Held,
  KeyedAnswer,
  KeyedCommand,
} from "../../../../src/collections/keyed/command.ts";

export class KeyedModel {
  readonly entries = new Map<string, Held>();

  run(command: KeyedCommand, version: number): KeyedAnswer {
    switch (command.type) {
      case "set":
      case "add":
        return this.#count(() => {
          for (const [key, value] of command.entries) {
            if (command.type === "add" && this.entries.has(nameOf(key))) continue;
            this.entries.set(nameOf(key), { value, version });
          }
        });
      case "replace": {
        const [key, value] = command.entry;
        const previous = this.entries.get(nameOf(key));
        this.entries.set(nameOf(key), { value, version });
        return { type: "replaced", previous };
      }
      case "swap": {
        const name = nameOf(command.key);
        const actual = this.entries.get(name);
        if (!fits(actual, command.expected)) return { type: "unexpected", actual };
        if (command.next === undefined) this.entries.delete(name);
        else this.entries.set(name, { value: command.next, version });
        return { type: "swapped" };
      }
      case "delete":
        return this.#count(() => {
          for (const key of command.keys) this.entries.delete(nameOf(key));
        });
      case "clear":
        return this.#count(() => this.entries.clear());
    }
  }

  /** Returns the contents in the same form as contentOf() for a state machine. */
  content() {
    const names = [...this.entries.keys()].sort();
    return names.map((name) => {
      const { value, version } = this.entries.get(name)!;
      return [...keyOf(name), "=", ...value, version];
    });
  }

  #count(change: () => void): KeyedAnswer {
    const before = this.entries.size;
    change();
    return { type: "count", count: Math.abs(this.entries.size - before) };
  }
}

/** Converts a key to a string that sorts in the same order as the key's bytes. */
function nameOf(key: Uint8Array): string {
  return String.fromCharCode(...key);
}

function keyOf(name: string): number[] {
  return Array.from({ length: name.length }, (_, i) => name.charCodeAt(i));
}

function fits(actual: Held | undefined, expected: Expected): boolean {
  if (expected.type === "nothing") return actual === undefined;
  if (expected.type === "version") return actual?.version === expected.version;
  return actual !== undefined && String(actual.value) === String(expected.value);
}
