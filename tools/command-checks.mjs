// Validates the command definitions (rows) at build time. The types define which fields a row has.
// This file checks that the fields are consistent with each other.
import { existsSync, readFileSync } from "node:fs";

/** Maximum length of a command name that the proxy relay can look up, in bytes. */
const MAX_NAMED_BYTES = 32;

/** Returns the name of the kernel function that runs a command. */
export const functionOf = (name) =>
  `command${name[0].toUpperCase()}${name.slice(1).replace(".", "_")}`;

/** Throws for the first field that is missing or contradicts another field. */
export function checkRows({ commands, sessionCommands, serverOnlyCommands }) {
  const own = [...commands, ...sessionCommands];
  const names = new Set([...own, ...serverOnlyCommands].map(({ name }) => name));
  for (const row of own) {
    checkRow(row, own, "");
    checkKernel(row);
    if (row.withoutStore !== undefined && !names.has(row.withoutStore))
      wrong(row, `withoutStore names ${row.withoutStore}, which is no command`);
    checkOtherEngines(row, names);
  }
  for (const row of commands) {
    const { flags, subcommands } = row;
    if (subcommands === undefined && !flags.includes("write") && !flags.includes("readonly"))
      wrong(row, 'flags need "write" or "readonly"');
  }
  for (const row of serverOnlyCommands) {
    checkPlaces(row);
    checkOtherEngines(row, names);
    if (serverOnlyCommands.filter(({ name }) => name === row.name).length > 1)
      wrong(row, "another row in src/commands/server-only/ has the same name");
    if (commands.some(({ name }) => name === row.name))
      wrong(row, "the node runs the command itself: remove the row in src/commands/server-only/");
  }
}

function wrong({ name }, what, parent = "") {
  throw new Error(`commands: the row of ${parent}${name ?? "a command without a name"}: ${what}`);
}

function checkRow(row, siblings, parent) {
  const say = (what) => wrong(row, what, parent);
  const { name, group, since, complexity, summary, flags, ring = {}, keys } = row;
  if (!/^[a-z][a-z_:.-]*$/.test(name ?? "")) say("name must be in lower case");
  if (siblings.filter((other) => other.name === name).length > 1)
    say("another row has the same name");
  if (typeof row.run !== "function") say("run is missing");
  for (const [fact, value] of Object.entries({ group, since, complexity, summary })) {
    if (typeof value !== "string" || value === "") say(`${fact} is missing`);
  }
  if (!/^\d+\.\d+\.\d+$/.test(since)) say(`since must be a version such as 7.0.0, and is ${since}`);
  if (!/^[A-Z].*\.$/s.test(summary)) say("summary must be a sentence");
  checkPlaces(row, parent);
  const writes = flags.includes("write");
  if (writes && flags.includes("readonly")) say('flags cannot have both "write" and "readonly"');
  if ((ring.leaves !== undefined || ring.looks !== undefined) && !writes)
    say("ring.leaves and ring.looks are only for writes");
  if (ring.looks !== undefined && ring.leaves === undefined) say("ring.looks needs ring.leaves");
  if (ring.merge !== undefined && keys.last >= 0 && row.findKeys === undefined)
    say("ring.merge is only for commands with any number of keys");
  if (ring.overAll && keys.first !== 0) say("ring.overAll is only for commands without keys");
  if (row.shards !== undefined && (keys.first !== 0 || row.findKeys !== undefined))
    say("shards is only for commands without keys");
  if (row.pattern !== undefined && keys.first !== 0)
    say("pattern is only for commands without keys");
  for (const sub of row.subcommands ?? []) checkRow(sub, row.subcommands, `${parent}${name} `);
}

/** Checks the arity, flags and key positions of a command. */
function checkPlaces(row, parent) {
  const say = (what) => wrong(row, what, parent);
  const { arity, flags, keys, keyFlags, cursor } = row;
  if (!Number.isInteger(arity) || arity === 0)
    say("arity must be the number of arguments including the name, or negative for a minimum");
  if (!Array.isArray(flags)) say("flags are missing");
  if (keys === undefined) say("keys are missing");
  const { first, last, step } = keys;
  if (first === 0 && (last !== 0 || step !== 0))
    say("keys must be NO_KEYS for a command without keys");
  if (first !== 0 && step < 1) say("keys.step must be at least 1");
  if (Math.max(first, last) >= Math.abs(arity)) say(`keys go beyond the arity, ${arity}`);
  if (last === -1 && arity > 0) say("a command with any number of keys must have a negative arity");
  if (keyFlags !== undefined && first === 0 && row.findKeys === undefined)
    say("keyFlags are only for commands with keys");
  if (cursor !== undefined && cursor >= Math.abs(arity))
    say(`cursor goes beyond the arity, ${arity}`);
}

function checkKernel(row) {
  const { name, kernel } = row;
  if (kernel === undefined) return;
  const file = `assembly/kernel/commands/${kernel.file}.ts`;
  const path = new URL(`../${file}`, import.meta.url);
  if (!existsSync(path)) wrong(row, `there is no ${file}`);
  if (
    !readFileSync(path, "utf8").includes(
      `export function ${functionOf(name)}(argv: u32, argc: u32, `,
    )
  ) {
    wrong(
      row,
      `${file} needs "export function ${functionOf(name)}(argv: u32, argc: u32, hash: u32): i32"`,
    );
  }
  if (row.subcommands !== undefined) wrong(row, "the kernel cannot run commands with subcommands");
  if (kernel.outsideRing && !kernel.isShortcut) wrong(row, "kernel.outsideRing needs isShortcut");
  if (row.findKeys !== undefined && !kernel.outsideRing)
    wrong(row, "a command with findKeys needs kernel.outsideRing");
}

function checkOtherEngines(row, names) {
  const { name, redisServer = {}, dynomite = {} } = row;
  const { way, isLocalInRing, tries, withoutKeys } = redisServer;
  if ((way !== undefined || isLocalInRing) && name.length > MAX_NAMED_BYTES)
    wrong(row, `a name that the proxy looks up must have at most ${MAX_NAMED_BYTES} characters`);
  if (way === "blocking" && tries === undefined)
    wrong(row, "redisServer.tries is missing: a ring needs a non-blocking command to poll with");
  for (const other of [tries?.name, withoutKeys]) {
    if (other !== undefined && !names.has(other))
      wrong(row, `redisServer names ${other}, which is no command`);
  }
  const { takes } = dynomite;
  if (Array.isArray(takes) && !(takes[0] >= 1 && takes[0] <= takes[1]))
    wrong(row, "dynomite.takes must be the minimum and maximum number of arguments");
}
