// The command line and the defaults of the Redis image's redis-server.
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { GivenFlags } from "../../src/cli/arguments/given.ts";
import { readServerArguments } from "../../src/cli/redis-image/arguments.ts";
import { readServe } from "../../src/cli/serve/serve-options.ts";

const read = (...args: string[]) => readServerArguments(args, () => "# a\r\nport 1\n\nsave ''\n");

it.each([
  [["--save 900 1", "--save", "60", "5"], "save|900|1, save|60|5"],
  [["--save", "--appendonly", "no"], "save, appendonly|no"],
  [["--save", '""', "--save ''"], "save|, save|"],
  [["--requirepass", "a 'b"], "requirepass|a 'b"],
  [['--requirepass "a b"'], "requirepass|a b"],
  [["--requirepass=a=b c"], "requirepass|a=b c"],
  [["--requirepass", "--x", "--port", "1"], "requirepass|--x, port|1"],
  [["--requirepass", "--appendonly", "yes"], "requirepass, appendonly|yes"],
  [["--bind", "*", "-::*", "--include", "a.conf"], "bind|*|-::*, include|a.conf"],
  [["-", "--port", "2"], "port|1, save|, port|2"],
  [["--port", "2", "-"], "port|1, save|, port|2"],
])("%j has the directives %s", (args, expected) => {
  const { directives, ...rest } = read(...args);
  expect(directives.map((words) => words.join("|")).join(", ")).toBe(expected);
  expect(rest).toEqual({ confFile: undefined, others: [] });
});

it("takes the first word for the file, and passes Ringlet's flags on", () => {
  expect(read("settings", "--stats-listen 0.0.0.0:1", "--port", "1")).toEqual({
    confFile: "settings",
    directives: [["port", "1"]],
    others: ["--stats-listen", "0.0.0.0:1"],
  });
});

it("does not print a password whose quote is not closed", () => {
  expect(() => read('--requirepass "secret')).toThrow(
    /^--requirepass: a " is not closed(?!.*secret)/,
  );
});

it("listens and persists as redis-server does without a file, and lets a variable win", () => {
  const optionsWith = (env: Record<string, string>) =>
    readServe(new GivenFlags(new Map(), env), () => "", { protectedMode: false });
  expect(optionsWith({})).toMatchObject({
    listeners: { bind: ["*", "-::*"], port: 6379 },
    settings: { protectedMode: false, dataFolder: resolve("ringlet") },
  });
  expect(optionsWith({ RINGLET_PROTECTED_MODE: "yes" }).settings.protectedMode).toBe(true);
});
