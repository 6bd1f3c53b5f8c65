// Compares the shortcuts for short numbers and words with the general code.

import { expect, it } from "vitest";
import { latin1, writeLatin1 } from "../../../src/base/latin1.ts";
import { RespWriter } from "../../../src/codec/resp-writer.ts";
import { formatLongDouble, parseLongDouble } from "../../../src/commands/long-double.ts";
import { parseInteger } from "../../../src/commands/parse.ts";
import { Arguments } from "../../../src/store/arguments.ts";
import { KernelMemory } from "../../../src/store/kernel/memory.ts";

it("parses integers of every length, and rejects other spellings", () => {
  for (let digits = 1; digits <= 18; digits++) {
    expect(parseInteger("9".repeat(digits))).toBe(10n ** BigInt(digits) - 1n);
  }
  for (const text of ["", "00", "01", "+1", "-0", "1 ", "1/", "1:"]) {
    expect(parseInteger(text), text).toBeUndefined();
  }
});

it("parses a short decimal like the same number with hundreds of digits", () => {
  const formatted = (text: string) => formatLongDouble(parseLongDouble(text)!);
  for (const whole of ["0", "-0", "1", "007", "-127", "128", "1048575", "99999999"]) {
    for (const fraction of ["", "0", "1", "25", "000001", "999999"]) {
      const text = `${whole}.${fraction}`;
      expect(formatted(text), text).toBe(formatted(text + "0".repeat(400)));
    }
  }
  for (const text of ["", "-", ".", "-.", "1..", "1.2.3", "--1", "1-"]) {
    expect(parseLongDouble(text), text).toBeUndefined();
  }
});

it("writes short and long numbers alike", () => {
  const values = [-1, -0, 0, 9, 10, 99, 100, 109, 999, 1000, 2 ** 32, 2 ** 32 + 1];
  const writer = new RespWriter();
  for (const value of values) writer.integer(value);
  expect(latin1(writer.view())).toBe(values.map((value) => `:${value}\r\n`).join(""));
});

it("distinguishes words that share a slot of the cache", () => {
  const memory = new KernelMemory(new WebAssembly.Memory({ initial: 1 }));
  const args = new Arguments(memory).point(0, 1);
  for (const word of ["FNX", "FXX", "FxX", "F{X", "F[X", "F\xc9X", "F\xe9X", "", "FNX"]) {
    memory.words.set([8, word.length]);
    writeLatin1(memory.bytes, 8, word);
    expect(args.word(0)).toBe(word.toLowerCase());
  }
});
