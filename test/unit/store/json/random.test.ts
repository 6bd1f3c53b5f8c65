/** Compares the JSON commands with the same changes to JavaScript values, at random paths. */
import { jsonpath } from "json-p3";
import { expect, it } from "vitest";
import { breadth } from "../../../breadth.ts";
import { randomJson, randomPath } from "../../../fuzz/generate/json.ts";
import { Random } from "../../../fuzz/random.ts";
import { runFuzz } from "../../../fuzz/run-fuzz.ts";
import { jsonTargets, parseJson } from "../../../fuzz/targets/json.ts";
import { SEED } from "../../../seed.ts";
import { Harness } from "../harness.ts";

it.each(jsonTargets())("$name agrees with its reference", (target) => {
  expect(runFuzz(target, 2000, SEED).failures).toEqual([]);
});

/** Returns the new value of a match, or undefined to delete it. */
type Change = (old: unknown, argument: unknown) => unknown;

const utf8 = (bytes: unknown) => Buffer.from(bytes as string, "latin1").toString();
const isObject = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const ofArrays =
  (change: (old: unknown[], argument: unknown) => unknown): Change =>
  (old, argument) =>
    Array.isArray(old) ? change(old, argument) : old;

const merged: Change = (old, patch) => {
  if (!isObject(patch)) return patch;
  const members = new Map(isObject(old) ? Object.entries(old) : []);
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) members.delete(name);
    else members.set(name, merged(members.get(name), value));
  }
  return Object.fromEntries(members);
};

/** "?" stands for a random value. */
const CHANGES: Readonly<Record<string, Change>> = {
  "SET ? XX": (_, value) => value,
  "MERGE ?": merged,
  DEL: () => undefined,
  CLEAR: (old) =>
    Array.isArray(old) ? [] : isObject(old) ? {} : typeof old === "number" ? 0 : old,
  TOGGLE: (old) => (typeof old === "boolean" ? !old : old),
  "NUMINCRBY 3": (old) => (typeof old === "number" ? old + 3 : old),
  'STRAPPEND "\\\\"': (old) => (typeof old === "string" ? `${old}\\` : old),
  "ARRAPPEND ? 1": ofArrays((old, value) => [...old, value, 1]),
  "ARRINSERT 0 ?": ofArrays((old, value) => [value, ...old]),
  "ARRPOP -2": ofArrays((old) => old.toSpliced(-2, 1)),
  "ARRTRIM 1 -2": ofArrays((old) => old.slice(1, -1)),
};

/** Changes the values at some locations, from the inside out. */
function changed(root: unknown, locations: Set<string>, change: (old: unknown) => unknown) {
  const visit = (old: unknown, location: (string | number)[]): unknown => {
    let value = old;
    if (Array.isArray(old)) {
      value = old.map((each, i) => visit(each, [...location, i])).filter((v) => v !== undefined);
    } else if (isObject(old)) {
      value = Object.fromEntries(
        Object.entries(old).map(([name, each]) => [name, visit(each, [...location, name])]),
      );
    }
    return locations.has(JSON.stringify(location)) ? change(value) : value;
  };
  return visit(root, []);
}

function firstDifference(command: string, change: Change): string | undefined {
  const db = new Harness();
  const random = new Random(SEED);
  for (let round = 0; round < breadth(300, 10_000); round++) {
    const [json, path, value] = [randomJson(random), randomPath(random, 1), randomJson(random, 2)];
    const root = parseJson(utf8(json));
    const locations = jsonpath.query(utf8(path), root).locations();
    if (locations.length === 0) continue;
    const [name, ...rest] = command.split(" ").map((word) => (word === "?" ? value : word));
    db.run("JSON.SET", "k", "$", json);
    db.run(`JSON.${name}`, "k", path, ...rest);
    const matches = new Set(locations.map((location) => JSON.stringify(location)));
    const expected = changed(root, matches, (old) => change(old, parseJson(utf8(value))));
    const actual = parseJson(utf8(db.run("JSON.GET", "k")));
    if (JSON.stringify(actual) !== JSON.stringify(expected)) return `${path} ${value} on ${json}`;
  }
  return undefined;
}

it.each(Object.entries(CHANGES))("JSON.%s changes exactly the matches", (command, change) => {
  expect(firstDifference(command, change)).toBeUndefined();
});

it("detects a command that differs from its model", () => {
  expect(firstDifference("SET ? XX", merged)).toBeDefined();
});
