/** The test model of one key in a map. The state is the key's value, or "" if the key is absent. */
import {
  decodeKeyedAnswer,
  encodeKeyedCommand,
  type KeyedAnswer,
  type KeyedCommand,
} from "../../collections/keyed/command.ts";
import { type KeyedMachine, keyedMachines } from "../../collections/keyed/machine.ts";
import type { Random } from "../random.ts";
import type { Outcome } from "./linearizable.ts";
import { bytesOf, type Command, type Subject, textOf } from "./subject.ts";

export function keySubject(name: string): Subject<KeyedMachine> {
  const key = bytesOf(name);
  return {
    name: `key ${name}`,
    machine: "map",
    kind: keyedMachines(),
    stateIn: (machine) => textOf(machine.get(key)?.value),
    draw: (random, value, seen) => draw(key, random, value, seen),
  };
}

const TYPES = ["set", "set", "replace", "add", "swap", "swap", "swap", "delete"] as const;

function draw(key: Uint8Array, random: Random, value: string, seen: string): Command {
  const type = random.pick(TYPES);
  const entry = [key, bytesOf(value)] as const;
  switch (type) {
    case "set":
      return command(`set ${value}`, { type, entries: [entry] }, (state) => ({
        state: value,
        answer: countOf(state === ""),
      }));
    case "add":
      return command(`add ${value}`, { type, entries: [entry] }, (state) => ({
        state: state === "" ? value : state,
        answer: countOf(state === ""),
      }));
    case "replace":
      return command(`replace by ${value}`, { type, entry }, (state) => ({
        state: value,
        answer: state,
      }));
    case "delete":
      return command("delete", { type, keys: [key] }, (state) => ({
        state: "",
        answer: countOf(state !== ""),
      }));
    case "swap": {
      const next = random.chance(0.1) ? "" : value;
      const swap: KeyedCommand = {
        type,
        key,
        next: next === "" ? undefined : bytesOf(next),
        expected: seen === "" ? { type: "nothing" } : { type: "value", value: bytesOf(seen) },
      };
      return command(`swap "${seen}" for "${next}"`, swap, (state) =>
        state === seen ? { state: next, answer: SWAPPED } : { state, answer: state },
      );
    }
  }
}

const SWAPPED = "swapped";
const countOf = (isOne: boolean): string => (isOne ? "1" : "0");

function command(text: string, of: KeyedCommand, run: (state: string) => Outcome): Command {
  const read = (answer: Uint8Array): string => textOfAnswer(decodeKeyedAnswer(of.type, answer));
  return { text, bytes: encodeKeyedCommand(of), run, read };
}

function textOfAnswer(answer: KeyedAnswer): string {
  switch (answer.type) {
    case "count":
      return String(answer.count);
    case "replaced":
      return textOf(answer.previous?.value);
    case "swapped":
      return SWAPPED;
    case "unexpected":
      return textOf(answer.actual?.value);
    case "not-understood":
      return answer.type;
  }
}
