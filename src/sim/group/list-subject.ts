/** The test model of a whole list. The state is the list's values, separated by spaces. */
import {
  decodeListAnswer,
  encodeListCommand,
  type ListAnswer,
  type ListCommand,
  type Place,
} from "../../collections/list/command.ts";
import { type ListMachine, listMachines } from "../../collections/list/machine.ts";
import type { Random } from "../random.ts";
import { bytesOf, type Command, type Subject, textOf } from "./subject.ts";

export function listSubject(name: string): Subject<ListMachine> {
  return {
    name: `list ${name}`,
    machine: name,
    kind: listMachines(),
    stateIn: (machine) => Array.from(machine.values(), textOf).join(" "),
    draw,
  };
}

const TYPES = [
  ...(["push", "push", "unshift", "insert", "pop", "pop", "shift"] as const),
  ...(["remove", "replace", "swap", "truncate"] as const),
];

function draw(random: Random, value: string, seen: string): Command {
  const type = random.pick(TYPES);
  const values = valuesIn(seen);
  const at = random.below(values.length + 1);
  const expected = values[at] === undefined ? undefined : bytesOf(values[at]);
  switch (type) {
    case "push":
      return command({ type: "insert", at: "last", values: [bytesOf(value)] });
    case "unshift":
      return command({ type: "insert", at: "first", values: [bytesOf(value)] });
    case "insert":
      return command({ type, at, values: [bytesOf(value), bytesOf(`${value}b`)] });
    case "pop":
      return command({ type: "remove", at: "last", expected: undefined });
    case "shift":
      return command({ type: "remove", at: "first", expected: undefined });
    case "remove":
      return command({ type, at, expected });
    case "replace":
      return command({ type, at, value: bytesOf(value), expected });
    case "swap":
      return command({ type, at, with: "last" });
    case "truncate":
      return command({ type, length: random.below(4) });
  }
}

function command(of: ListCommand): Command {
  return {
    text: JSON.stringify(of, (_, field) => (field instanceof Uint8Array ? textOf(field) : field)),
    bytes: encodeListCommand(of),
    run: (state) => {
      const values = valuesIn(state);
      const answer = change(values, of);
      return { state: values.join(" "), answer };
    },
    read: (answer) => textOfAnswer(decodeListAnswer(of.type, answer)),
  };
}

/** Applies a command to an array and returns the expected reply. */
function change(values: string[], of: ListCommand): string {
  switch (of.type) {
    case "insert": {
      const at = of.at === "last" ? values.length : indexOf(of.at, values);
      if (at > values.length) return "0";
      values.splice(at, 0, ...of.values.map(textOf));
      return String(values.length);
    }
    case "replace":
    case "remove": {
      const at = indexOf(of.at, values);
      const found = values[at];
      if (found === undefined) return foundText(false, "");
      if (of.expected !== undefined && textOf(of.expected) !== found)
        return foundText(false, found);
      if (of.type === "remove") values.splice(at, 1);
      else values[at] = textOf(of.value);
      return foundText(true, found);
    }
    case "swap": {
      const [one, other] = [indexOf(of.at, values), indexOf(of.with, values)];
      const [first, second] = [values[one], values[other]];
      if (first === undefined || second === undefined) return "0";
      values[one] = second;
      values[other] = first;
      return "2";
    }
    case "truncate":
      return String(values.splice(of.length).length);
  }
}

function textOfAnswer(answer: ListAnswer): string {
  if (answer.type === "not-understood") return answer.type;
  return answer.type === "count"
    ? String(answer.count)
    : foundText(answer.isDone, textOf(answer.value));
}

const foundText = (isDone: boolean, found: string): string =>
  `${isDone ? "done" : "not done"}: ${found}`;

const valuesIn = (state: string): string[] => (state === "" ? [] : state.split(" "));

function indexOf(place: Place, { length }: readonly string[]): number {
  if (place === "first") return 0;
  return place === "last" ? length - 1 : place;
}
