/** Generates random commands on few keys and values, so that most commands find existing data. */
import type {
  Expected,
  KeyAndValue,
  KeyedCommand,
} from "../../../../src/collections/keyed/command.ts";
import type { Random } from "../../../fuzz/random.ts";
import type { KeyedModel } from "./keyed-model.ts";

export function drawCommand(random: Random, model: KeyedModel): KeyedCommand {
  const type = random.pick(["set", "set", "add", "replace", "swap", "swap", "delete"] as const);
  if (random.oneIn(200)) return { type: "clear" };
  switch (type) {
    case "set":
    case "add":
      return { type, entries: Array.from({ length: random.below(5) }, () => drawEntry(random)) };
    case "replace":
      return { type, entry: drawEntry(random) };
    case "swap": {
      const next = random.oneIn(3) ? undefined : drawValue(random);
      return { type, key: drawKey(random), expected: drawExpected(random, model), next };
    }
    case "delete":
      return { type, keys: Array.from({ length: random.below(4) }, () => drawKey(random)) };
  }
}

function drawExpected(random: Random, model: KeyedModel): Expected {
  const held = [...model.entries.values()];
  if (held.length > 0 && random.oneIn(2)) {
    return { type: "version", version: random.pick(held).version };
  }
  return random.oneIn(3) ? { type: "nothing" } : { type: "value", value: drawValue(random) };
}

function drawEntry(random: Random): KeyAndValue {
  return [drawKey(random), drawValue(random)];
}

function drawKey(random: Random): Uint8Array {
  return Uint8Array.from({ length: random.below(4) }, () => random.pick([0, 1, 127, 128, 255]));
}

function drawValue(random: Random): Uint8Array {
  return Uint8Array.from({ length: random.below(3) }, () => random.below(2));
}
