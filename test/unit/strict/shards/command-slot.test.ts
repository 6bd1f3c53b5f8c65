/** Tests that the fast path and the dispatcher find the same slot for every command. */
import { expect, it } from "vitest";
import { commands } from "../../../../src/commands/commands.ts";
import { CommandTable } from "../../../../src/engine/command-table.ts";
import { encodeRequest } from "../../../../src/engine/kernel-driver.ts";
import { plainCommandOf } from "../../../../src/strict/clients/plain-commands.ts";
import { RequestScanner } from "../../../../src/strict/clients/request-scanner.ts";
import { rowOf, slotOf } from "../../../../src/strict/shards/command-slot.ts";
import { OwnedSlots } from "../../../../src/strict/shards/owned-slots.ts";

const table = new CommandTable(commands, []);
const parts = { machine: { logVersion: Infinity }, counters: { counterFor: () => ({ total: 0 }) } };
const scanner = new RequestScanner(commands.map((command) => plainCommandOf(command, parts)));
const WORDS = ["{b}1", "{b}2", "{b}3", "x{b}", "b", "{a}", "{}b", "", "1", "2", "by", "{b}*", "*"];
const pick = () => WORDS[Math.floor(Math.random() ** 2 * WORDS.length)]!;

it.each([
  ["all slots", new OwnedSlots(0, 1, [[0, 16383]])],
  ["half of the slots", new OwnedSlots(0, 1, [[0, 8191]])],
])("with %s, the scanner accepts only commands on one owned slot", (_, slots) => {
  const wrong: string[] = [];
  let accepted = 0;
  for (const { fullName, facts } of table.allRows()) {
    const { arity } = facts;
    const names = fullName.split("|");
    for (let round = 0; round < 40; round++) {
      const length = arity > 0 ? arity : -arity + (round % 4);
      const words = [...names, ...Array.from({ length: length - names.length }, pick)].map((one) =>
        Buffer.from(one),
      );
      scanner.scan(encodeRequest(words), 0, 100, undefined, slots, "atomic");
      if (scanner.count === 0) continue;
      accepted++;
      try {
        if (!slots.has(slotOf(rowOf(table, words)!, words)!)) wrong.push(words.join(" "));
      } catch {
        wrong.push(words.join(" "));
      }
    }
  }
  expect(wrong).toEqual([]);
  expect(accepted).toBeGreaterThan(commands.length * 10);
});

it("no write command creates keys without declaring them", () => {
  const keyless = commands
    .flatMap((command) => command.subcommands ?? [command])
    .filter(({ flags, keys, findKeys }) => flags.includes("write") && !keys.first && !findKeys);
  const names = keyless.filter(({ group }) => group !== "search").map(({ name }) => name);
  expect(names.sort()).toEqual(["flushall", "flushdb", "swapdb"]);
});
