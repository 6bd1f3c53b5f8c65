// Tests the numbers by which members of different releases identify commands.
import { createHash } from "node:crypto";
import { expect, it } from "vitest";
import { COMMAND_NUMBERS } from "../../../../src/base/command-numbers.ts";
import { KERNEL_COMMANDS } from "../../../../src/base/generated/commands.ts";
import { NUMBERED_COMMANDS } from "../../../../src/base/run-commands.ts";
import { commands } from "../../../../src/commands/commands.ts";
import { dump } from "../../../../src/commands/generic/dump.ts";
import { numberedCommands } from "../../../../src/ring/commands/batches/run-commands.ts";
import { sessionCommands } from "../../../../src/server/session-commands.ts";
import { numbered } from "../../../../tools/commands.mjs";

const digestOf = (names: readonly string[]) =>
  createHash("sha1").update(names.join()).digest("hex");
const added = { ...dump, name: "added" };

it("has the 96 numbers of release 0.3.0 and the 252 of release 0.4.0", () => {
  const names = numberedCommands();
  expect(digestOf(names.slice(0, 97))).toBe("b49d5493b18d0e18d59dcbc7e97581e846ba4061");
  // Releases up to 0.6.0 never send these four numbers.
  expect(names.slice(97, 101)).toEqual(["bf.add", "bf.exists", "bf.madd", "bf.mexists"]);
  expect(digestOf(names.slice(0, 252).fill("", 97, 101))).toBe(
    "4a4f6cfdc325998a7f26af9abcf05009a9b7c30c",
  );
  expect(names.slice(0, NUMBERED_COMMANDS.length)).toEqual(NUMBERED_COMMANDS);
});

it("does not depend on the order of the rows", () => {
  expect(numberedCommands(commands.toReversed())).toEqual(numberedCommands());
  const rows = numbered([...commands, ...sessionCommands].toReversed(), COMMAND_NUMBERS);
  expect(rows.slice(0, 100).map(({ name }) => name)).toEqual(KERNEL_COMMANDS.slice(1, 101));
});

it("fails for a command without a number, or with a number above 255", () => {
  const table = [...commands, added];
  expect(() => numberedCommands(table)).toThrow("added needs a number below 256");
  expect(() => numberedCommands(table, { ...COMMAND_NUMBERS, 300: "added" })).toThrow(
    "added needs",
  );
  expect(numberedCommands(table, { ...COMMAND_NUMBERS, 255: "added" })[255]).toBe("added");
});

it("asks for a number above 255 for a script command", () => {
  const script = { ...commands.find(({ name }) => name === "eval")!, name: "added" };
  expect(() => numberedCommands([...commands, script])).toThrow("a number of at least 256");
});

it("gives the shortcuts outside a ring numbers beyond those of a ring's kernel", () => {
  const rows = [...commands, ...sessionCommands];
  const shortcuts = (kernel: object) =>
    Array.from({ length: 26 }, (_, i) => ({ ...added, name: `added${i}`, kernel }));
  const outside = shortcuts({ isShortcut: true, outsideRing: true });
  expect(numbered([...rows, ...outside], COMMAND_NUMBERS).length).toBeGreaterThan(147);
  const inside = shortcuts({ isShortcut: true });
  expect(() => numbered([...rows, ...inside], COMMAND_NUMBERS)).toThrow("only 121 numbers");
});

it("fails the build if a kernel command would get another number", () => {
  const rows = [...commands, ...sessionCommands].filter(({ name }) => name !== "ttl");
  expect(() => numbered(rows, COMMAND_NUMBERS)).toThrow("append would get the number 6");
});
