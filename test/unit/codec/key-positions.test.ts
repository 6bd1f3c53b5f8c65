// Compares the codec's key positions with the server's COMMAND GETKEYS.
import { expect, it } from "vitest";
import { fromLatin1 } from "../../../src/base/latin1.ts";
import { fitsArity } from "../../../src/engine/command-table.ts";
import { keyPositions } from "../../../src/runtime/node/codec.ts";
import { breadth } from "../../breadth.ts";
import { Random } from "../../fuzz/random.ts";
import { SEED } from "../../seed.ts";
import { TestNode } from "../server/node-under-test.ts";

/** The words on which the positions of keys can depend. */
const WORDS =
  "0 1 1 2 2 3 -1 STORE storedist STREAMS streams GROUP count BY limit KEYS auth AUTH2".split(" ");

it("finds the keys of COMMAND GETKEYS for every command and subcommand", () => {
  const node = new TestNode();
  const client = node.connect();
  const random = new Random(SEED);
  const rows = [...node.served.dispatcher.table.allRows()];
  expect(rows.length).toBeGreaterThan(400);
  for (const { fullName, facts, subcommands } of rows) {
    const isMovable = facts.flags.includes("movablekeys");
    const names = fullName.toUpperCase().split("|");
    let hasFoundKeys = false;
    for (let round = 0; round < (isMovable ? breadth(300, 5000) : 8); round++) {
      const command = [...names];
      const length = subcommands === undefined ? Math.abs(facts.arity) + (round % 8) : 1;
      while (command.length < length)
        command.push(isMovable && random.below(3) > 0 ? random.pick(WORDS) : `a${command.length}`);
      if (subcommands === undefined && !fitsArity(facts, command.length)) continue;
      const reply = client.run("COMMAND", "GETKEYS", ...command);
      if (!Array.isArray(reply)) expect(JSON.stringify(reply)).toContain("has no key arguments");
      const keys = keyPositions(command.map(fromLatin1))?.map((index) => command[index]);
      expect(keys, command.join(" ")).toEqual(Array.isArray(reply) ? reply : []);
      hasFoundKeys ||= Array.isArray(reply);
    }
    expect(hasFoundKeys, fullName).toBe(isMovable || facts.keys.first > 0);
  }
});

it.each([
  ["MSET a 1 b 2", [1, 3]],
  ["EVAL script 2 a b c", [3, 4]],
  ["Object Encoding a", [2]],
  ["MSETEX 2 a 1 b 2 NX", [2, 4]],
  ["MSETEX 2 a 1 b", []],
  ["MIGRATE host 1  0 0 AUTH keys KEYS a b", [9, 10]],
  ["CLIENT NEW", []],
  ["GET", []],
  ["SORT", []],
  ["NEW a", undefined],
  ["OBJECT NEW a", undefined],
  ["object|encoding a b", undefined],
  ["constructor a", undefined],
  ["", undefined],
])("%j has the positions %j", (line, positions) => {
  expect(keyPositions(line.split(" "))).toEqual(positions);
});
