/**
 * Defines the contract of each kind of collection, together with a plain data structure that models
 * it.
 */
import { type CellReader, type CellWriter, defineCell } from "../../../src/collections/cell.ts";
import type { Collection, CollectionMachine } from "../../../src/collections/collection.ts";
import type { Definition } from "../../../src/collections/definition.ts";
import { defineList, type ListReader, type ListWriter } from "../../../src/collections/list.ts";
import { defineMap, type MapReader, type MapWriter } from "../../../src/collections/map.ts";
import { defineOnce, type OnceReader, type OnceWriter } from "../../../src/collections/once.ts";
import { defineSet, type SetReader, type SetWriter } from "../../../src/collections/set.ts";
import type { Random } from "../../fuzz/random.ts";

export type AnyCollection = Collection<CollectionMachine, unknown>;

/** A change to a collection, and the same change on the model, which gives the expected answer. */
export interface Step<Writer, Model> {
  readonly name: string;
  /** True if the change does nothing, and therefore creates no log entry. */
  readonly isEmpty: boolean;
  readonly run: (writer: Writer) => Promise<{ readonly version: number }>;
  /** Returns the expected result without its version. */
  readonly expect: (model: Model) => object;
}

export interface Contract<Writer extends Reader, Reader extends AnyCollection, Model> {
  readonly kind: string;
  readonly definition: Definition<Writer, Reader>;
  readonly newModel: () => Model;
  readonly draw: (random: Random) => Step<Writer, Model>;
  readonly contentOf: (reader: Reader) => unknown;
  readonly contentOfModel: (model: Model) => unknown;
}

interface Box {
  value?: number | undefined;
}

function put(box: Box, value: number | undefined): object {
  box.value = value;
  return {};
}

/** Use few values, so that many are equal. */
const drawValue = (random: Random) => random.below(4);
const drawOptional = (random: Random) => (random.oneIn(3) ? undefined : drawValue(random));
const drawKey = (random: Random) => random.pick(["", "a", "aa", "b", "é"]);

const cell: Contract<CellWriter<number>, CellReader<number>, Box> = {
  kind: "Cell",
  definition: defineCell<number>({ name: "cell", type: "number@1" }),
  newModel: () => ({}),
  contentOf: ({ value, isSet }) => [value, isSet],
  contentOfModel: ({ value }) => [value, value !== undefined],
  draw(random) {
    const value = drawValue(random);
    switch (random.below(4)) {
      case 0:
        return step(
          `set ${value}`,
          (c) => c.set(value),
          (box) => put(box, value),
        );
      case 1:
        return step(
          `replace ${value}`,
          (c) => c.replace(value),
          (box) => ({ previous: box.value, ...put(box, value) }),
        );
      case 2:
        return step(
          "clear",
          (c) => c.clear(),
          (box) => put(box, undefined),
        );
      default: {
        const [expected, next] = [drawOptional(random), drawOptional(random)];
        return step(
          `compareAndSet ${expected} ${next}`,
          (c) => c.compareAndSet(expected, next),
          (box) => {
            const swapped = box.value === expected;
            if (swapped) box.value = next;
            return { swapped, actual: box.value };
          },
        );
      }
    }
  },
};

const once: Contract<OnceWriter<number>, OnceReader<number>, Box> = {
  kind: "Once",
  definition: defineOnce<number>({ name: "once", type: "number@1" }),
  newModel: () => ({}),
  contentOf: ({ current, isSet }) => [current, isSet],
  contentOfModel: ({ value }) => [value, value !== undefined],
  draw(random) {
    const value = drawValue(random);
    return step(
      `set ${value}`,
      (c) => c.set(value),
      (box) => {
        const won = box.value === undefined;
        if (won) box.value = value;
        return { won };
      },
    );
  },
};

const map: Contract<MapWriter<string, number>, MapReader<string, number>, Map<string, number>> = {
  kind: "Map",
  definition: defineMap<string, number>({ name: "map", type: "number@1" }),
  newModel: () => new Map(),
  contentOf: (reader) => [reader.size, ...reader],
  contentOfModel: (model) => [model.size, ...[...model].sort(([a], [b]) => (a < b ? -1 : 1))],
  draw(random) {
    const key = drawKey(random);
    const value = drawValue(random);
    const keys = Array.from({ length: random.below(4) }, () => drawKey(random));
    const entries = keys.map((one) => [one, drawValue(random)] as const);
    switch (random.below(7)) {
      case 0:
      case 1:
        return step(
          `set ${key} ${value}`,
          (c) => c.set(key, value),
          (model) => {
            const previous = model.get(key);
            model.set(key, value);
            return { previous };
          },
        );
      case 2:
        return step(
          `setAll ${entries}`,
          (c) => c.setAll(entries),
          (model) => ({
            added: changeOfSize(model, () => {
              for (const [one, given] of entries) model.set(one, given);
            }),
          }),
          keys.length === 0,
        );
      case 3:
        return step(
          `delete ${key}`,
          (c) => c.delete(key),
          (model) => ({ existed: model.delete(key) }),
        );
      case 4:
        return step(
          `deleteAll ${keys}`,
          (c) => c.deleteAll(keys),
          (model) => ({ deleted: deleteAll(model, keys) }),
          keys.length === 0,
        );
      case 5:
        if (!random.oneIn(3)) return this.draw(random);
        return step(
          "clear",
          (c) => c.clear(),
          (model) => ({ deleted: clear(model) }),
        );
      default: {
        const [expected, next] = [drawOptional(random), drawOptional(random)];
        return step(
          `compareAndSet ${key} ${expected} ${next}`,
          (c) => c.compareAndSet(key, expected, next),
          (model) => {
            const swapped = model.get(key) === expected;
            if (swapped && next === undefined) model.delete(key);
            else if (swapped) model.set(key, next!);
            return { swapped, actual: model.get(key) };
          },
        );
      }
    }
  },
};

const set: Contract<SetWriter<string>, SetReader<string>, Set<string>> = {
  kind: "Set",
  definition: defineSet<string>({ name: "set", type: "name@1" }),
  newModel: () => new Set(),
  contentOf: (reader) => [reader.size, ...reader],
  contentOfModel: (model) => [model.size, ...[...model].sort()],
  draw(random) {
    const value = drawKey(random);
    const values = Array.from({ length: random.below(4) }, () => drawKey(random));
    switch (random.below(5)) {
      case 0:
        return step(
          `add ${value}`,
          (c) => c.add(value),
          (model) => ({ added: changeOfSize(model, () => model.add(value)) === 1 }),
        );
      case 1:
        return step(
          `addAll ${values}`,
          (c) => c.addAll(values),
          (model) => ({
            added: changeOfSize(model, () => {
              for (const one of values) model.add(one);
            }),
          }),
          values.length === 0,
        );
      case 2:
        return step(
          `delete ${value}`,
          (c) => c.delete(value),
          (model) => ({ existed: model.delete(value) }),
        );
      case 3:
        return step(
          `deleteAll ${values}`,
          (c) => c.deleteAll(values),
          (model) => ({ deleted: deleteAll(model, values) }),
          values.length === 0,
        );
      default:
        if (!random.oneIn(3)) return this.draw(random);
        return step(
          "clear",
          (c) => c.clear(),
          (model) => ({ deleted: clear(model) }),
        );
    }
  },
};

const list: Contract<ListWriter<number>, ListReader<number>, number[]> = {
  kind: "List",
  definition: defineList<number>({ name: "list", type: "number@1" }),
  newModel: () => [],
  contentOf: (reader) => [reader.length, reader.at(-1), reader.indexOf(1), ...reader],
  contentOfModel: (model) => [model.length, model.at(-1), model.indexOf(1), ...model],
  draw(random) {
    const value = drawValue(random);
    const [index, other] = [random.below(8), random.below(8)];
    const expect = drawOptional(random);
    switch (random.below(9)) {
      case 0:
        return step(
          `push ${value}`,
          (c) => c.push(value),
          (model) => ({ length: model.push(value) }),
        );
      case 1:
        return step(
          `pushAll ${value} ${other}`,
          (c) => c.pushAll([value, other]),
          (model) => ({ length: model.push(value, other) }),
        );
      case 2:
        return step(
          `unshift ${value}`,
          (c) => c.unshift(value),
          (model) => ({ length: model.unshift(value) }),
        );
      case 3:
        return step(
          `insert ${index} ${value}`,
          (c) => c.insert(index, value),
          (model) => {
            const inserted = index <= model.length;
            if (inserted) model.splice(index, 0, value);
            return { inserted };
          },
        );
      case 4:
        return step(
          `pop`,
          (c) => c.pop(),
          (model) => ({ value: model.pop() }),
        );
      case 5:
        return step(
          `shift`,
          (c) => c.shift(),
          (model) => ({ value: model.shift() }),
        );
      case 6:
        return step(
          `replace ${index} ${value} ${expect}`,
          (c) => c.replace(index, value, { expect }),
          (model) => {
            const previous = model[index];
            const replaced = previous !== undefined && (expect ?? previous) === previous;
            if (replaced) model[index] = value;
            return { replaced, previous };
          },
        );
      case 7:
        return step(
          `remove ${index} ${expect}`,
          (c) => c.remove(index, { expect }),
          (model) => {
            const found = model[index];
            const removed = found !== undefined && (expect ?? found) === found;
            if (removed) model.splice(index, 1);
            return { removed, value: found };
          },
        );
      default:
        if (random.oneIn(2)) {
          return step(
            `truncate ${index}`,
            (c) => c.truncate(index),
            (model) => ({ removed: model.splice(index).length }),
          );
        }
        return step(
          `swap ${index} ${other}`,
          (c) => c.swap(index, other),
          (model) => {
            const [one, two] = [model[index], model[other]];
            const swapped = one !== undefined && two !== undefined;
            if (swapped) Object.assign(model, { [index]: two, [other]: one });
            return { swapped };
          },
        );
    }
  },
};

export const CONTRACTS = [cell, once, map, set, list] as unknown as readonly Contract<
  AnyCollection,
  AnyCollection,
  unknown
>[];

function step<Writer, Model>(
  name: string,
  run: Step<Writer, Model>["run"],
  expect: Step<Writer, Model>["expect"],
  isEmpty = false,
): Step<Writer, Model> {
  return { name, isEmpty, run, expect };
}

interface Sized {
  readonly size: number;
}

function changeOfSize(model: Sized, change: () => void): number {
  const before = model.size;
  change();
  return Math.abs(model.size - before);
}

function deleteAll(model: Map<string, number> | Set<string>, keys: readonly string[]): number {
  return keys.filter((key) => model.delete(key)).length;
}

function clear(model: Map<string, number> | Set<string>): number {
  return changeOfSize(model, () => model.clear());
}
