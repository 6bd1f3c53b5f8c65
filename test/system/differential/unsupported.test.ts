// Derives the unsupported commands and options from Redis and Valkey, and compares them with the
// hints in errors and with the list in the manual.
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, it, onTestFinished } from "vitest";
import { ABSENT_FEATURES, isAbsent } from "../../../src/server/users/absent-commands.ts";
import { connect, startOne } from "../acl/nodes.ts";
import { freePort, started } from "../helpers/other-servers.ts";
import { requireServer } from "../helpers/programs.ts";

const LIMITS = readFileSync(new URL("../../../docs/reference/limits.md", import.meta.url), "utf8");
const LIST = LIMITS.split("## Unsupported features")[1]!.toLowerCase();

/** The list has `command word`, `command … word`, or `command` with `word`. A * matches any text. */
const PATTERNS = LIST.split("\n").flatMap((line) => {
  const [plain = "", parent, words = ""] = line.split(/`(\w+)` with /);
  const quoted = (text: string) => Array.from(text.matchAll(/`(.+?)`/g), ([, name]) => name!);
  return [...quoted(plain), ...quoted(words).map((word) => `${parent} ${word}`)].map((name) => {
    const source = name.replace("… ", "").replace(".", "\\.").replace("*", ".*");
    return new RegExp(`^${source}${name === "hotkeys" ? "( .+)?" : ""}$`);
  });
});
const isListed = (name: string) => PATTERNS.some((one) => one.test(name.replace("|", " ")));

/** These options work, but Ringlet's syntax abbreviates them. */
const ABBREVIATED = /^client\|(kill|list) (not-.+|yes|no|slave|primary)$/;

const mapOf = (flat: unknown = []) =>
  new Map(
    (flat as string[]).flatMap((key, i, all) => (i % 2 ? [] : [[key, all[i + 1] as unknown]])),
  );

/** Returns the names in a reply of COMMAND DOCS, each with the keywords of its arguments. */
const optionsIn = (docs: unknown): [string, string[]][] =>
  [...mapOf(docs)].flatMap(([name, facts]) => [
    [name.toLowerCase(), keywordsIn(facts)],
    ...optionsIn(mapOf(facts).get("subcommands")),
  ]);

function keywordsIn(facts: unknown): string[] {
  const { token, arguments: parts = [] } = Object.fromEntries(mapOf(facts));
  const inner = (parts as unknown[]).flatMap(keywordsIn);
  return token ? [String(token).toLowerCase(), ...inner] : inner;
}

it.for(["redis-8.8", "valkey-9.1"] as const)(
  "the list has all that only %s has",
  async (server, context) => {
    const address = { host: "127.0.0.1", port: await freePort() };
    const flags = ["--port", String(address.port), "--bind", address.host, "--save", ""];
    const child = spawn(requireServer(context, server), flags, { stdio: "ignore" });
    onTestFinished(() => void child.kill("SIGKILL"));
    await started(child, address.port);
    const theirs = optionsIn(await connect({ address }).send("COMMAND DOCS"));
    const own = new Map(optionsIn(await connect(await startOne()).send("COMMAND DOCS")));

    const commands = theirs.map(([name]) => name).filter((name) => !own.has(name));
    expect(commands).toContain("cluster|meet");
    expect(commands.filter((name) => !isAbsent(name))).toEqual([]);
    const options = theirs.flatMap(([name, words]) =>
      words
        .filter((word) => own.get(name)?.includes(word) === false)
        .map((word) => `${name} ${word}`),
    );
    expect(options).not.toEqual([]);
    expect(options.filter((option) => !isListed(option) && !ABBREVIATED.test(option))).toEqual([]);
  },
);

it("every unsupported command is in the manual, and fails with a hint", async () => {
  const { send } = connect(await startOne());
  const names = ABSENT_FEATURES.flatMap((feature) => Object.entries(feature.names)).flatMap(
    ([prefix, rests]) => rests.split(/\s+/).map((rest) => prefix + rest),
  );
  expect(names.filter((name) => !isListed(name))).toEqual([]);
  for (const name of names) {
    expect(await send(name.replace("|", " ").toUpperCase()), name).toMatch(
      /^ERR unknown (sub)?command '.+ \(Ringlet does not support .+\)$/,
    );
  }
  expect(await send("Ts.Add k 1")).toBe(
    "ERR unknown command 'Ts.Add', with args beginning with: 'k' '1' (Ringlet does not support time series. Use a stream or a sorted set)",
  );
});

it("a strict script, which can store an error, gets no hint", async () => {
  const { send } = connect(await startOne({ strict: "all" }));
  const errorOf = (name: string) => send("EVAL", "return redis.pcall(ARGV[1]).err", "0", name);
  expect(await errorOf("TS.ADD")).toBe("ERR Unknown Redis command called from script");
});
